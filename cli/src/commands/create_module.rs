//! `aiex create module NAME --kind`

use crate::args::{self, CreateModule};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::turn::{self, Order};
use aiex_analysis::module_gen::{self, Field, ModuleKind};
use aiex_contract::Task;

/// Most bytes of a module's name.
const NAME_BYTES_MAX: usize = 255;

pub(super) fn run(invocation: &Invocation, args: CreateModule) -> Result<Exit, Error> {
    check_module_name(&args.name)?;
    check_fields(args.kind, &args.fields)?;
    let order = Order {
        notes: Vec::new(),
        task: Task::CreateModule {
            name: args.name,
            kind: args.kind.to_string(),
            description: args.description,
            fields: args.fields,
            dry_run: args.change.dry_run,
        },
        place: invocation.place()?,
        model: args.turn.model,
        change: args.change,
    };
    turn::run(invocation, order)
}

/// A module's name is dotted, and each part begins with a capital letter.
fn check_module_name(name: &str) -> Result<(), Error> {
    let part = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_uppercase())
            && part.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    if name.len() <= NAME_BYTES_MAX && name.split('.').all(part) {
        return Ok(());
    }
    Err(Error::usage(
        format!("'{name}' is not a valid module name"),
        "write it as in Elixir: Shop.Cart",
    ))
}

/// The node checks them again; a slip of the hand is told before anything is sent.
fn check_fields(kind: args::ModuleKind, fields: &[String]) -> Result<(), Error> {
    let check = || {
        let fields = fields.iter().map(|field| Field::parse(field));
        let fields: Vec<Field> = fields.collect::<Result<_, _>>()?;
        let kind = ModuleKind::parse(&kind.to_string()).unwrap_or(ModuleKind::Plain);
        module_gen::check_fields(kind, &fields)
    };
    check().map_err(|error| Error::usage(error.to_string(), error.hint()))
}

#[cfg(test)]
mod tests {
    use super::{check_fields, check_module_name};
    use crate::args::ModuleKind;

    #[test]
    fn fields_are_for_schemas_and_structs() {
        let check = |kind, field: &str| check_fields(kind, &[field.to_owned()]);
        assert!(check(ModuleKind::Schema, "total:decimal").is_ok());
        assert!(check(ModuleKind::Struct, "total:integer").is_ok());
        assert!(check(ModuleKind::Struct, "total:money").is_err());
        let error = check(ModuleKind::Genserver, "total:integer").expect_err("refused");
        assert!(error.hint().contains("schema"), "{}", error.hint());
    }

    #[test]
    fn names_are_those_of_elixir() {
        for good in ["A", "Shop.Cart", "Shop.V2.Cart_Item"] {
            assert!(check_module_name(good).is_ok(), "{good}");
        }
        for bad in [
            "",
            "shop",
            "Shop.",
            ".Shop",
            "Shop.cart",
            "Shop Cart",
            "Shop/Cart",
            "Elixir..A",
            "../A",
        ] {
            assert!(check_module_name(bad).is_err(), "{bad}");
        }
    }
}
