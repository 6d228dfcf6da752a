//! Rules about processes: servers that only calculate, servers that wait without end, processes started in tests.

use super::{check, lines, project_lines};

#[test]
fn servers_that_only_calculate() {
    let rule = "stateless_server";
    let server = |body: &str| format!("use GenServer\ndef init(x), do: {{:ok, x}}\n{body}");
    let sum = "def handle_call({:add, a, b}, _from, state), do: {:reply, a + b, state}";
    check(rule, &server(sum), &[4]);
    check(
        rule,
        &server(
            "def handle_call({:add, a}, _from, state) do\n{:reply, sum(a), state}\nend\ndefp sum(a), do: Enum.sum(a)",
        ),
        &[4],
    );
    for right in [
        "def handle_call({:add, a}, _from, state), do: {:reply, state + a, state + a}",
        "def handle_call({:add, a}, _from, state), do: {:reply, Store.put(a), state}",
        "def handle_call({:add, a}, _from, state), do: {:reply, File.read(a), state}",
        "def handle_call(:now, _from, state), do: {:reply, DateTime.utc_now(), state}",
        "def handle_call({:add, a}, _from, state) do\nstate = state + a\n{:reply, a, state}\nend",
    ] {
        check(rule, &server(right), &[]);
    }
    let counts = format!("{sum}\ndef handle_cast(:more, state), do: {{:noreply, state + 1}}");
    check(rule, &server(&counts), &[]);
    check(rule, sum, &[]);
}

#[test]
fn servers_that_wait_without_end() {
    let rule = "endless_call";
    let server = |body: &str| format!("use GenServer\n{body}");
    let call = "GenServer.call(Other, :x, :infinity)";
    check(
        rule,
        &server(&format!("def handle_info(_, s), do: {{:noreply, {call}}}")),
        &[3],
    );
    check(rule, &server(&format!("def ask, do: {call}")), &[]);
    check(
        rule,
        &server("def handle_info(_, s), do: {:noreply, GenServer.call(Other, :x, 5_000)}"),
        &[],
    );
    let later =
        format!("def handle_info(_, s) do\nTask.start(fn -> {call} end)\n{{:noreply, s}}\nend");
    check(rule, &server(&later), &[]);
}

#[test]
fn processes_started_by_hand() {
    let rule = "start_link_in_test";
    let in_test = |head: &str, body: &str| {
        let text = format!("defmodule ATest do\n{head} do\n{body}\nend\nend");
        lines("test/a_test.exs", rule, &text)
    };
    let named = "{:ok, _} = Registry.start_link(keys: :unique, name: Shop.Names)";
    assert_eq!(in_test("setup", named), [3]);
    let twice = format!("{named}\nend\ntest \"b\" do\n{named}");
    assert_eq!(in_test("test \"a\"", &twice), [3, 6]);
    for right in [
        named.to_owned(),
        twice.replace("{:ok, _} =", "assert {:ok, _} ="),
        twice.replace("Shop.Names", "name"),
        twice.replace(
            named,
            "start_supervised!({Registry, keys: :unique, name: Shop.Names})",
        ),
        format!("{twice}\nProcess.exit(pid, :kill)").replacen(named, "", 1),
    ] {
        assert_eq!(in_test("test \"a\"", &right), Vec::<u32>::new(), "{right}");
    }
}

#[test]
fn modules_that_name_their_process() {
    let server = |options: &str| {
        format!(
            "defmodule Shop.Counter do\nuse GenServer\n\
             def start_link(x), do: GenServer.start_link(__MODULE__, x{options})\nend"
        )
    };
    let test = "defmodule Shop.CounterTest do\nalias Shop.Counter\nsetup do\n{:ok, pid} = Counter.start_link(0)\n%{pid: pid}\nend\nend";
    let found = |options: &str| {
        let files = [
            ("lib/counter.ex", server(options)),
            ("test/counter_test.exs", test.to_owned()),
        ];
        project_lines("start_link_in_test", &files)
    };
    assert_eq!(found(", name: __MODULE__"), ["test/counter_test.exs:4"]);
    assert_eq!(found(""), Vec::<String>::new());
}
