//! The calls in expanded code.

use super::term::Term::{self, Atom, Charlist, List, Tuple};
use super::{CompiledCall, module_name};

/// Calls without a module get `own`, whether it has such a function or they are special forms.
pub(super) fn collect(term: &Term<'_>, own: &str, found: &mut Vec<CompiledCall>) {
    let (Tuple(_), [form, meta, arguments]) = (term, term.items()) else {
        return term.items().iter().for_each(|it| collect(it, own, found));
    };
    let line = meta.get("line").and_then(Term::number).unwrap_or(0);
    if let (Atom("&"), [capture]) = (form, arguments.items())
        && let [Atom("/"), _, operands] = capture.items()
        && let [function, arity] = operands.items()
        && let [form, meta, _] = function.items()
    {
        return found.extend(call(form, meta, own, arity.number(), line));
    }
    let called = call(form, meta, own, length(arguments), line);
    if let Some(CompiledCall {
        module: Some(module),
        name,
        ..
    }) = &called
        && module == ":erlang"
        && (name == "apply" || name.starts_with("spawn"))
        && let [Atom(module), Atom(name), arguments] = arguments.items()
        && let Some(arity) = length(arguments)
    {
        found.push(CompiledCall {
            module: Some(module_name(module)),
            name: (*name).to_owned(),
            arity,
            line,
        });
    }
    // `map.field` is no call
    found.extend(called.filter(|it| it.module.is_some() || meta.get("no_parens").is_none()));
    collect(form, own, found);
    collect(arguments, own, found);
}

fn length(list: &Term<'_>) -> Option<u8> {
    match list {
        List(items) => items.len(),
        Charlist(items) => items.len(),
        _ => return None,
    }
    .try_into()
    .ok()
}

fn call(
    form: &Term<'_>,
    meta: &Term<'_>,
    own: &str,
    arity: Option<u8>,
    line: u32,
) -> Option<CompiledCall> {
    let arity = arity?;
    let (module, name) = match (form, form.items()) {
        (Atom("super"), _) => (
            Some(own.to_owned()),
            meta.get("super")?.items().last()?.text()?,
        ),
        (Atom("." | "{}" | "%{}" | "%" | "=" | "->" | "::" | "<<>>" | "|" | "__block__"), _) => {
            return None;
        }
        (Atom(name), _) => (Some(own.to_owned()), *name),
        (_, [Atom("."), _, parts]) => match parts.items() {
            [Atom(module), Atom(name)] => (Some(module_name(module)), *name),
            [_, Atom(name)] => (None, *name),
            _ => return None,
        },
        _ => return None,
    };
    Some(CompiledCall {
        module,
        name: name.to_owned(),
        arity,
        line,
    })
}

/// Reads the literal that `__routes__/0` returns.
pub(super) fn routes(info: &Term<'_>) -> Option<Vec<(String, CompiledCall)>> {
    let mut definitions = info.get("definitions")?.items().iter().map(Term::items);
    let definition = definitions
        .find(|it| it.first().and_then(|head| head.items().first()) == Some(&Atom("__routes__")))?;
    let body = definition.last()?.items().first()?.items().last()?;
    Some(
        body.items()
            .iter()
            .filter_map(|route| {
                let fields = route.items().last()?;
                let text = |key| fields.get(key)?.text();
                let live = || {
                    fields
                        .get("metadata")?
                        .items()
                        .last()?
                        .get("phoenix_live_view")?
                        .items()
                        .last()?
                        .items()
                        .first()?
                        .text()
                };
                let (module, name, arity) = match live() {
                    Some(view) => (view, "mount", 3),
                    None => (text("plug")?, text("plug_opts").unwrap_or("call"), 2),
                };
                let line = fields.get("line").and_then(Term::number).unwrap_or(0);
                Some((
                    format!("{} {}", text("verb")?.to_uppercase(), text("path")?),
                    CompiledCall {
                        module: Some(module_name(module)),
                        name: name.to_owned(),
                        arity,
                        line,
                    },
                ))
            })
            .collect(),
    )
}
