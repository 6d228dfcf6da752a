//! Calls that libraries make because a module declares something: routes, children of supervisors, associated schemas,
//! functions and modules by their names.

use super::named_callbacks::{self, OF_PLUGS};
use super::{is_router, is_supervisor, render_calls, routing, schemas, supervision, views};
use crate::analyze::{Located, definitions};
use crate::module_facts::{Call, CallForm, FileAnalysis, ModuleInfo};
use aiex_syntax::SyntaxTree;
use aiex_syntax::chunk::ChunkKind;

/// Whether reading a file again can bring such calls.
pub fn declares(file: &FileAnalysis) -> bool {
    let runs =
        |module: &ModuleInfo| is_router(module) || is_supervisor(module) || renders(file, module);
    file.modules.iter().any(runs)
        || named_callbacks::declares(file)
        || file
            .chunks
            .iter()
            .any(|chunk| schemas::is_schema(&chunk.kind))
}

/// Whether a module leads to views: as a controller, or because it chooses one.
fn renders(file: &FileAnalysis, module: &ModuleInfo) -> bool {
    let mut calls = file.calls.iter();
    views::is_controller(module)
        || calls.any(|call| call.function == "put_view" && call.from_module == module.name)
}

/// Finds them in a file that was analysed.
pub(crate) fn declared_calls(file: &FileAnalysis, tree: &SyntaxTree) -> Vec<Call> {
    let located = definitions(file, tree);
    let mut calls = called_by_name(file, &located, tree);
    for module in &file.modules {
        let reader = Reader { file, module };
        if is_router(module) {
            let routes = routing(file, module, tree.root(), tree.text()).routes;
            let requests = routes.iter().filter_map(|route| {
                let (handler, actions) = (route.handler.as_ref()?, route.actions());
                Some(actions.into_iter().map(|(name, range)| {
                    let called = (Some(handler.clone()), name, 2);
                    reader.call(called, range, route.line, CallForm::Route)
                }))
            });
            calls.extend(requests.flatten());
            let plugs = routes.iter().filter(|route| route.leads_to_a_plug());
            let plugs = plugs.filter_map(|route| Some((route, route.handler.as_ref()?)));
            calls.extend(plugs.flat_map(|(route, handler)| {
                let place = (route.handler_start, route.handler_start);
                OF_PLUGS.iter().map(move |(name, arity)| {
                    let called = (Some(handler.clone()), (*name).to_owned(), *arity);
                    reader.call(called, place, route.line, CallForm::Named)
                })
            }));
        }
        if is_supervisor(module) {
            let own = located.iter().filter(|it| it.chunk.module == module.name);
            let own: Vec<_> = own.copied().collect();
            let tree = supervision::read(module, &own, tree.text());
            let children = tree.into_iter().flat_map(|tree| tree.children);
            let started = children.filter(|child| child.specifies_itself);
            calls.extend(started.filter_map(|child| {
                let called = (Some(child.module?), "child_spec".to_owned(), 1);
                let place = (child.start_byte, child.start_byte);
                Some(reader.call(called, place, child.line, CallForm::Child))
            }));
        }
        for schema in schemas::read(file, module, tree) {
            let others = schema.fields.into_iter().filter(|field| field.is_related());
            calls.extend(others.map(|field| {
                let called = (Some(field.of), "__schema__".to_owned(), 1);
                let place = (field.start_byte, field.start_byte);
                reader.call(called, place, field.line, CallForm::Association)
            }));
        }
    }
    calls
}

fn called_by_name(file: &FileAnalysis, located: &[Located<'_>], tree: &SyntaxTree) -> Vec<Call> {
    let mut all = named_callbacks::read(file, tree.root(), tree.text());
    for module in file.modules.iter().filter(|it| renders(file, it)) {
        let own = located.iter().filter(|it| it.chunk.module == module.name);
        let own: Vec<_> = own.copied().collect();
        all.extend(render_calls::read(module, tree.root(), &own, tree.text()));
    }
    let calls = all.into_iter().filter_map(|it| {
        let from = file.modules.iter().find(|module| module.name == it.from)?;
        let reader = Reader { file, module: from };
        let range = (it.range.start as u32, it.range.end as u32);
        let called = (it.module, it.function, it.arity);
        Some(reader.call(called, range, it.line, CallForm::Named))
    });
    calls.collect()
}

#[derive(Clone, Copy)]
struct Reader<'a> {
    file: &'a FileAnalysis,
    module: &'a ModuleInfo,
}

impl Reader<'_> {
    fn call(
        &self,
        (module, function, arity): (Option<String>, String, u8),
        name: (u32, u32),
        line: u32,
        form: CallForm,
    ) -> Call {
        Call {
            from_chunk: self.chunk_around(name.0),
            from_module: self.module.name.clone(),
            module,
            function,
            arity,
            name_start_byte: name.0,
            name_end_byte: name.1,
            line,
            form,
            quoted: false,
        }
    }

    fn chunk_around(&self, byte: u32) -> String {
        let own = self.file.chunks.iter().filter(|chunk| {
            chunk.module == self.module.name && !matches!(chunk.kind, ChunkKind::ModuleHeader)
        });
        let mut around = own.filter(|chunk| {
            let mut spans = chunk.spans.iter();
            spans.any(|span| (span.start_byte..span.end_byte).contains(&byte))
        });
        around.next().map(|it| it.id.clone()).unwrap_or_default()
    }
}
