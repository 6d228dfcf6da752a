//! Tools on their way to a provider: functions for all, anything else for its own dialect alone.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::request::{Function, Tool};

/// A tool as a provider is offered it.
#[derive(Debug)]
pub(crate) enum Offer<'a> {
    /// A function, and the mark of the cache behind it.
    Function(&'a Function, Option<&'a Option<String>>),
    /// A tool of the provider's dialect, as it came.
    Own(&'a str),
}

/// The tools for a provider of `dialect`; tools of other dialects are refused.
pub(crate) fn offers(tools: &[Tool], dialect: Dialect) -> Result<Vec<Offer<'_>>, Error> {
    let mut offers = Vec::with_capacity(tools.len());
    for (index, tool) in tools.iter().enumerate() {
        match tool {
            Tool::Function(function) => offers.push(Offer::Function(function, None)),
            Tool::CachePoint { ttl } => {
                if let Some(Offer::Function(_, cache)) = offers.last_mut() {
                    *cache = Some(ttl);
                }
            }
            Tool::Other {
                dialect: home,
                value,
            } if *home == dialect => offers.push(Offer::Own(value.as_str())),
            Tool::Other { dialect: home, .. } => {
                return Err(Error::peculiar(format!("tools[{index}]"), *home));
            }
        }
    }
    Ok(offers)
}

/// Writes the list of tools. `put` writes a function, with the mark of the cache behind it.
pub(crate) fn put_tools(
    tools: &[Tool],
    dialect: Dialect,
    out: &mut JsonText,
    put: impl Fn(&Function, Option<&Option<String>>, &mut JsonText),
) -> Result<(), Error> {
    if tools.is_empty() {
        return Ok(());
    }
    out.key("tools").open_list();
    for offer in offers(tools, dialect)? {
        match offer {
            Offer::Function(function, cache) => put(function, cache, out),
            Offer::Own(tool) => {
                out.raw(tool);
            }
        }
    }
    out.close_list();
    Ok(())
}
