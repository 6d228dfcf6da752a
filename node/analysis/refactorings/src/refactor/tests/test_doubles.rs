//! Renames in grown applications: mocks, factories, configured implementations, views and EEx.

use super::marked_changes::check;
use super::*;

#[test]
fn a_callback_takes_its_mocks_and_configured_calls_along() {
    check(
        Refactoring::RenameFunction,
        ("Bank.Http.charge/1", "debit"),
        &[
            ("config/test.exs", "config :shop, bank: BankMock\n"),
            (
                "lib/a.ex",
                "defmodule Bank.Api do\n@callback «charge→debit»(any) :: any\nend\ndefmodule Bank.Http do\n@behaviour Bank.Api\ndef «charge→debit»(a), do: a\nend\ndefmodule Bank do\ndef charge(a), do: impl().«charge→debit»(a)\nend\n",
            ),
            (
                "lib/b.ex",
                "defmodule Checkout do\ndef pay(a), do: Application.get_env(:shop, :bank).«charge→debit»(a)\nend\n",
            ),
            (
                "lib/c.ex",
                "defmodule Battery do\ndef fill(it), do: it.charge(1)\nend\n",
            ),
            (
                "test/test_helper.exs",
                "Mox.defmock(BankMock, for: Bank.Api)\n",
            ),
            (
                "test/a_test.exs",
                "BankMock |> stub(:other, & &1) |> expect(:«charge→debit», 2, fn a when a > 0 -> a end)\nMox.stub(BankMock, :charge, fn a, b -> a + b end)\nexpect(OtherMock, :charge, & &1)\nBankMock.«charge→debit»(1)\nwith_mock Bank.Http, [«charge→debit»: fn a -> a end] do\nend\n",
            ),
        ],
    );
}

#[test]
fn a_factory_takes_its_name_along() {
    check(
        Refactoring::RenameFunction,
        ("Factory.user_factory/0", "member_factory"),
        &[
            (
                "lib/a.ex",
                "defmodule Factory do\nuse ExMachina\ndef «user→member»_factory, do: %{}\ndef post_factory, do: %{user: build(:«user→member»)}\nend\n",
            ),
            (
                "test/a_test.exs",
                "insert_list(2, :«user→member»)\n:«user→member» |> Factory.insert(role: :user)\nMulti.insert(:user, 1)\nmulti |> insert(:user, 1)\n",
            ),
        ],
    );
}

#[test]
fn an_unrelated_dynamic_call_refuses_nothing_and_a_case_template_is_followed() {
    check(
        Refactoring::RenameFunction,
        ("Shop.Users.all/1", "list"),
        &[
            (
                "lib/a.ex",
                "defmodule Shop.Users do\ndef «all→list»(a), do: a\nend\ndefmodule Posts do\ndef all(repo), do: repo.all(1)\nend\n",
            ),
            (
                "test/case.ex",
                "defmodule Case do\nuse ExUnit.CaseTemplate\nusing do\nquote do\nalias Shop.Users\nend\nend\nend\n",
            ),
            (
                "test/a_test.exs",
                "defmodule ATest do\nuse Case\ntest \"a\", do: Users.«all→list»(1)\nend\n",
            ),
        ],
    );
}

#[test]
fn eex_follows_its_own_view_and_its_text_stays() {
    check(
        Refactoring::RenameFunction,
        ("Web.MailView.hello/1", "greet"),
        &[
            (
                "lib/web/views/api/mail.ex",
                "defmodule Web.API.MailView do\ndef hello(a), do: a\nend\n",
            ),
            (
                "lib/web/views/mail.ex",
                "defmodule Web.MailView do\nEEx.function_from_file(:def, :bill, \"priv/bill.eex\", [])\ndef «hello→greet»(a), do: a\nend\n",
            ),
            ("lib/web/templates/api/mail/a.text.eex", "<%= hello(1) %>"),
            (
                "lib/web/templates/mail/hello.html.eex",
                "{hello(1)} <a href=\"<%= «hello→greet»(@a) %>\"><%# hello(1) %>",
            ),
            ("priv/bill.eex", "<%= «hello→greet»(1) %>"),
        ],
    );
}
