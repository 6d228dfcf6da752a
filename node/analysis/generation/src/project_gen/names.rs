//! Names of applications and what Mix makes of them.

use crate::error::Error;

/// Longest name of an application: its module must stay as long as a module may be.
const MAX_NAME: usize = 36;

/// Applications of Erlang and Elixir, and switches of their programs; Mix refuses them, too. By white space, sorted.
const TAKEN: &str = "\
asn1 boot_var common_test compile compiler config configfd crypto debugger dialyzer diameter edoc eex eldap \
elixir env erl_docgen erl_interface erts et eunit ex_unit ftp hex hipe iex inets jinterface kernel logger megaco \
mix mnesia observer odbc os_mon otp pa parsetools path public_key pz reltool run runtime_tools s sasl setcookie \
snmp ssh ssl stdlib syntax_tools tftp toolbar tools typer wx xmerl";

/// Refuses what cannot name an application.
pub(super) fn check_application(name: &str) -> Result<(), Error> {
    let refuse = |reason| {
        Err(Error::BadApplicationName {
            name: name.to_owned(),
            reason,
        })
    };
    let follows = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_lowercase()) || !name.chars().all(follows) {
        return refuse(
            "it must start with a lower-case letter, followed by lower-case letters, digits or underscores",
        );
    }
    if name.len() > MAX_NAME {
        return refuse("it is longer than 36 characters");
    }
    if TAKEN.split(' ').any(|taken| taken == name) {
        return refuse("Erlang or Elixir itself uses this name");
    }
    Ok(())
}

/// Gives the module of an application as `Macro.camelize/1` does: `my_shop` → `MyShop`.
pub fn camelize(app: &str) -> String {
    let words = app.split('_').filter(|word| !word.is_empty());
    words
        .flat_map(|word| {
            let mut letters = word.chars();
            let first = letters.next().map(|letter| letter.to_ascii_uppercase());
            first.into_iter().chain(letters)
        })
        .collect()
}
