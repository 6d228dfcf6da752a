//! Puts the body of a private function where it is called, and removes the function.

mod call_sites;

use super::checked_rewrite::{Draft, Piece};
use super::code_motion::{Grade, Origin, Risk, may_swap, means_the_same, runs_later};
use super::component_declarations::{self, IS_COMPONENT, declaration_above};
use super::evaluation_order::is_sequence;
use super::extract_variable::shown;
use super::indentation::whole_lines;
use super::name_occurrences::{self, FunctionGroup};
use super::parentheses::needs_parentheses;
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_reading::module_facts::FileAnalysis;
use aiex_reading::{analyze_file, parse_head};
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::{
    argument_nodes, call_name, do_block, keyword_value, named_children, operator, right,
};
use call_sites::CallSite;
use tree_sitter::Node;

const HINT: &str = "only a private function with one clause and plain parameters can be inlined";

/// What is put in place of a call.
struct InlinedBody<'t> {
    /// The statements before the last, which go before the statement of the call.
    before: Vec<Node<'t>>,
    body: Node<'t>,
    /// For each parameter the places that read it, in the order of the text.
    reads: Vec<Vec<Node<'t>>>,
}

impl InlinedBody<'_> {
    fn range(&self) -> (usize, usize) {
        let first = self.before.first().unwrap_or(&self.body);
        (first.start_byte(), self.body.end_byte())
    }
}

pub(super) fn inline_function<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let analysis = analyze_file(file.path, file.text);
    let chunk = chosen(file, &analysis, place)?;
    let name = format!("{}/{}", chunk.name, chunk.arity.1);
    let about = |refusal: Rejection| refusal.about(&name);
    if let Some(span) = declaration_above(&analysis, chunk) {
        let (at, hint) = (span.start_byte as usize, component_declarations::HINT);
        return Err(Rejection::new(at, format!("{name} {IS_COMPONENT}"), hint));
    }
    let definition = definition(file, chunk).map_err(about)?;
    let template = template(file, definition).map_err(about)?;
    if let Some(at) = listed(file, &analysis, chunk) {
        let hint = "remove the function from that module attribute first";
        let refusal = Rejection::new(at, "it is listed here by name and arity", hint);
        return Err(refusal.about(&name));
    }
    let sites = call_sites::sites(file, &analysis, chunk).map_err(about)?;
    let mut draft = Draft::new(file);
    draft.subject = Some(name);
    // what holds as far as the first and the last call holds for all between
    for site in sites.first().into_iter().chain(sites.last()) {
        means_the_same(file, template.range(), site.node.start_byte())?;
    }
    for (site, is_nested) in call_sites::with_nesting(&sites) {
        check_arguments(file, &template, site)?;
        if !template.before.is_empty() {
            let statement = room(file, site).filter(|_| !is_nested);
            let statement = statement.ok_or_else(|| no_room(site.node))?;
            let (at, indent) = (statement.start_byte(), file.indent(statement.start_byte()));
            let mut pieces = Vec::new();
            for node in &template.before {
                pieces.extend(filled(file, &template, *node, (site, &sites)));
                pieces.push(Piece::Text(format!("\n{indent}")));
            }
            draft.replace(at, at, pieces);
        }
        if !is_nested {
            draft.replace(
                site.node.start_byte(),
                site.node.end_byte(),
                expanded(file, &template, site, &sites),
            );
        }
    }
    let span = chunk
        .spans
        .first()
        .ok_or_else(|| refuse(definition, "its source is not available"))?;
    let (start, end) = whole_lines(file.text, span.start_byte as usize, span.end_byte as usize);
    draft.replace(start, end, Vec::new());
    Ok(draft)
}

/// The function that is called under a point, else the one that is defined there.
fn chosen<'c>(
    file: &ParsedFile<'_>,
    analysis: &'c FileAnalysis,
    place: Selection,
) -> Result<&'c Chunk, Rejection> {
    let call = analysis
        .call_at(file.text, place.start)
        .filter(|_| place.start == place.end);
    if let Some(call) = call {
        let module = call.module.as_ref().unwrap_or(&call.from_module);
        let called = analysis.chunks.iter().find(|chunk| {
            let arities = chunk.arity.0..=chunk.arity.1;
            let is_function = matches!(chunk.kind, ChunkKind::Function { .. });
            is_function
                && chunk.module == *module
                && chunk.name == call.function
                && arities.contains(&call.arity)
        });
        return called.ok_or_else(|| {
            let (name, arity) = (&call.function, call.arity);
            let reason =
                format!("{name}/{arity} is called here, but is not a function of this module");
            Rejection::new(call.name_start_byte as usize, reason, HINT)
        });
    }
    let at = place.start as u32;
    let mut chunks = analysis.chunks.iter();
    let around = chunks.find(|chunk| {
        let mut spans = chunk.spans.iter();
        matches!(chunk.kind, ChunkKind::Function { .. })
            && spans.any(|span| (span.start_byte..span.end_byte).contains(&at))
    });
    around.ok_or_else(|| {
        Rejection::new(
            place.start,
            "there is no function here",
            "name the function: Shop.Cart.sum/1",
        )
    })
}

/// Where an attribute lists the function: `@compile {:inline, name: 2}`.
fn listed(file: &ParsedFile<'_>, analysis: &FileAnalysis, chunk: &Chunk) -> Option<usize> {
    let subject = FunctionGroup {
        module: chunk.module.clone(),
        name: chunk.name.clone(),
        arity: chunk.arity,
    };
    let names = super::ModuleReferences::of(file.root(), file.text, analysis);
    let all = name_occurrences::sites(names, file.root(), file.text, analysis, &subject);
    all.into_iter().find_map(|site| match site {
        name_occurrences::Site::Listed { start, .. } => Some(start),
        _ => None,
    })
}

/// The statement that is nothing but the call, or binds its value.
fn room<'t>(file: &ParsedFile<'_>, site: &CallSite<'t>) -> Option<Node<'t>> {
    let around = site.node.parent()?;
    let binds = operator(around, file.text) == "=" && right(around) == Some(site.node);
    let statement = if binds { around } else { site.node };
    statement.parent().filter(|block| is_sequence(*block))?;
    Some(statement)
}

fn no_room(call: Node<'_>) -> Rejection {
    Rejection::new(
        call.start_byte(),
        "the function has several statements, and this call is not a standalone statement",
        "bind the call to a variable first: aiex refactor code extract-variable",
    )
}

fn refuse(node: Node<'_>, reason: &str) -> Rejection {
    Rejection::new(node.start_byte(), reason, HINT)
}

/// The one clause of a private function.
fn definition<'t>(file: &'t ParsedFile<'_>, chunk: &Chunk) -> Result<Node<'t>, Rejection> {
    let span = chunk.spans.first();
    let start = span.map_or(0, |span| span.start_byte as usize);
    let node = span.and_then(|span| {
        let inside = file
            .root()
            .named_descendant_for_byte_range(span.end_byte as usize - 1, span.end_byte as usize)?;
        let mut around = std::iter::successors(Some(inside), Node::parent);
        around.find(|node| {
            call_name(*node, file.text)
                .and_then(FunctionKind::from_keyword)
                .is_some()
        })
    });
    let private = chunk.kind
        == ChunkKind::Function {
            function: FunctionKind::Defp,
        };
    let reason = match node {
        Some(node) if private && chunk.clauses == 1 && chunk.arity.0 == chunk.arity.1 => {
            return Ok(node);
        }
        _ if !private => "it is not private: other modules may call it",
        _ if chunk.clauses > 1 => "it has several clauses",
        _ => "it has default arguments",
    };
    Err(Rejection::new(start, reason, HINT))
}

fn template<'t>(file: &ParsedFile<'_>, definition: Node<'t>) -> Result<InlinedBody<'t>, Rejection> {
    if let Some(directive) = file.own_directive(definition) {
        return Err(refuse(directive, "it has its own alias or import"));
    }
    let first = argument_nodes(definition)
        .into_iter()
        .next()
        .ok_or_else(|| refuse(definition, "its definition has no function head"))?;
    if aiex_syntax::operator(first, file.text) == "when" {
        return Err(refuse(first, "it has a guard"));
    }
    let head = parse_head(first, file.text)
        .ok_or_else(|| refuse(first, "its name is computed at compile time"))?;
    let mut before = do_block(definition).map(named_children).unwrap_or_default();
    if before.iter().any(|part| part.kind().ends_with("_block")) {
        return Err(refuse(definition, "it has a rescue or after of its own"));
    }
    let body = before
        .pop()
        .or_else(|| keyword_value(definition, "do", file.text));
    let body = body.ok_or_else(|| refuse(definition, "it has no body"))?;
    let range = definition.byte_range();
    let mut hidden = file.scopes.hidden.iter();
    if let Some(hidden) = hidden.find(|it| it.by_name && range.contains(&it.start)) {
        return Err(Rejection::new(hidden.start, hidden.reason, HINT));
    }
    let mut reads = Vec::new();
    for parameter in argument_nodes(head.call) {
        let variable = file
            .scopes
            .starting_at(parameter.start_byte())
            .filter(|_| parameter.kind() == "identifier");
        let is_blank = file.slice(parameter) == "_";
        if variable.is_none() && !is_blank {
            return Err(refuse(parameter, "a parameter is a pattern"));
        }
        let places = variable
            .and_then(|o| o.variable)
            .map(|v| file.scopes.all(v).filter(|o| !o.binds).collect::<Vec<_>>());
        let nodes = places.unwrap_or_default().into_iter();
        reads.push(
            nodes
                .filter_map(|o| file_node(definition, o.start, o.end))
                .collect(),
        );
    }
    Ok(InlinedBody {
        before,
        body,
        reads,
    })
}

fn file_node(root: Node<'_>, start: usize, end: usize) -> Option<Node<'_>> {
    root.named_descendant_for_byte_range(start, end)
}

/// Arguments are computed before the body; in it, they must give the same.
fn check_arguments(
    file: &ParsedFile<'_>,
    template: &InlinedBody<'_>,
    site: &CallSite<'_>,
) -> Result<(), Rejection> {
    if site.arguments.len() != template.reads.len() {
        return Err(refuse(site.node, "the form of this call is not supported"));
    }
    let hint = "bind that argument to a variable first: aiex refactor code extract-variable";
    let origin = Origin {
        block: template.body.parent().unwrap_or(template.body),
        after: None,
    };
    let mut earlier: Vec<(usize, Risk<'_>)> = Vec::new();
    for (argument, reads) in site.arguments.iter().zip(&template.reads) {
        let risk = Risk::of(file, *argument);
        let Some(first) = reads.first().map(Node::start_byte) else {
            if risk.grade > Grade::Process {
                let call = shown(file.slice(risk.at));
                let reason = format!("`{call}` {} and would not run any more", risk.grade.deed());
                return Err(Rejection::new(risk.at.start_byte(), reason, hint));
            }
            continue;
        };
        runs_later(file, *argument, origin, reads)
            .map_err(|refusal| Rejection { hint, ..refusal })?;
        let swapped = earlier
            .iter()
            .find(|(at, other)| first < *at && !may_swap(other.grade, risk.grade));
        if let Some((_, other)) = swapped {
            let reason = format!(
                "`{}` {} and would run after `{}`",
                shown(file.slice(other.at)),
                other.grade.deed(),
                shown(file.slice(risk.at))
            );
            return Err(Rejection::new(other.at.start_byte(), reason, hint));
        }
        earlier.push((first, risk));
    }
    Ok(())
}

/// The body with the arguments in it, wrapped where the call was an operand.
fn expanded(
    file: &ParsedFile<'_>,
    template: &InlinedBody<'_>,
    site: &CallSite<'_>,
    sites: &[CallSite<'_>],
) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let wrapped = needs_parentheses(file, template.body, site.node);
    pieces.extend(wrapped.then(|| Piece::from("(")));
    pieces.extend(filled(file, template, template.body, (site, sites)));
    pieces.extend(wrapped.then(|| Piece::from(")")));
    pieces
}

/// A part of the function with the arguments of a call in it.
fn filled(
    file: &ParsedFile<'_>,
    template: &InlinedBody<'_>,
    part: Node<'_>,
    (site, sites): (&CallSite<'_>, &[CallSite<'_>]),
) -> Vec<Piece> {
    let mut places: Vec<(Node<'_>, Node<'_>)> = Vec::new();
    for (argument, reads) in site.arguments.iter().zip(&template.reads) {
        let inside = reads
            .iter()
            .filter(|read| part.byte_range().contains(&read.start_byte()));
        places.extend(inside.map(|read| (*read, *argument)));
    }
    places.sort_by_key(|(read, _)| read.start_byte());
    let mut pieces = Vec::new();
    let mut from = part.start_byte();
    for (read, argument) in places {
        pieces.push(Piece::Copy(from, read.start_byte()));
        // Another call of the function comes as its body, too.
        let inner = call_sites::beginning_in(sites, argument)
            .iter()
            .find(|inner| inner.node.byte_range() == argument.byte_range());
        let value = inner.map_or(argument, |_| template.body);
        let wrapped = needs_parentheses(file, value, read);
        pieces.extend(wrapped.then(|| Piece::from("(")));
        pieces.extend(match inner {
            Some(inner) => filled(file, template, template.body, (inner, sites)),
            None => copied(file, template, argument, sites),
        });
        pieces.extend(wrapped.then(|| Piece::from(")")));
        from = read.end_byte();
    }
    pieces.push(Piece::Copy(from, part.end_byte()));
    pieces
}

/// An argument, in which other calls of the function are expanded, too.
fn copied(
    file: &ParsedFile<'_>,
    template: &InlinedBody<'_>,
    argument: Node<'_>,
    sites: &[CallSite<'_>],
) -> Vec<Piece> {
    let (start, end) = (argument.start_byte(), argument.end_byte());
    let inside = call_sites::beginning_in(sites, argument);
    // a pipe into the function begins with its first argument
    let around = inside
        .iter()
        .take_while(|site| site.node.end_byte() > end)
        .count();
    let outermost = call_sites::with_nesting(&inside[around..]).filter(|(_, is_nested)| !is_nested);
    let mut pieces = Vec::new();
    let mut from = start;
    for (site, _) in outermost {
        pieces.push(Piece::Copy(from, site.node.start_byte()));
        pieces.extend(expanded(file, template, site, sites));
        from = site.node.end_byte();
    }
    pieces.push(Piece::Copy(from, end));
    pieces
}
