//! Random requests: every operation as often as the others, at places that its kind can mean.

use crate::Sources;
use aiex_analysis::refactor::{Refactoring, Request};
use aiex_analysis::{ChunkKind, CodeGraph};
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use rand::{Rng as _, SeedableRng as _};

/// The same seed asks for the same things.
pub struct Draw {
    random: StdRng,
    /// Counts the names given, so that no two are the same.
    names: usize,
}

impl Draw {
    pub fn new(seed: u64, project: u64) -> Self {
        Self {
            random: StdRng::seed_from_u64(seed.wrapping_add(project)),
            names: 0,
        }
    }

    pub fn operation(&mut self) -> Option<Refactoring> {
        Refactoring::ALL.into_iter().choose(&mut self.random)
    }

    /// `None` when the project has nothing of the kind that the operation wants.
    pub fn request(
        &mut self,
        operation: Refactoring,
        graph: &CodeGraph,
        sources: &Sources,
    ) -> Option<Request> {
        self.names += 1;
        let number = self.names;
        let mut name = String::new();
        let target = match operation {
            Refactoring::RenameFunction => {
                name = format!("drawn_{number}");
                self.function(graph)?
            }
            Refactoring::MoveFunction => {
                name = self.module(graph)?;
                self.function(graph)?
            }
            Refactoring::RenameModule => {
                name = format!("Drawn{number}");
                self.module(graph)?
            }
            Refactoring::SplitModule => {
                let module = self.module(graph)?;
                name = format!("{module}.Drawn{number}");
                let functions = graph.functions_of(&module);
                let some = functions.into_iter().choose_multiple(&mut self.random, 2);
                let some: Vec<String> = some
                    .iter()
                    .map(|it| format!("{}/{}", it.name, it.arity.1))
                    .collect();
                format!("{module}.{{{}}}", some.join(", "))
            }
            Refactoring::UnderscoreUnused
            | Refactoring::OrganizeAliases
            | Refactoring::AddImpl
            | Refactoring::AddSpec => self.file(sources)?.0.to_owned(),
            _ => {
                if matches!(
                    operation,
                    Refactoring::RenameVariable
                        | Refactoring::ExtractVariable
                        | Refactoring::ExtractFunction
                ) {
                    name = format!("drawn_{number}");
                }
                let lines = operation == Refactoring::ExtractFunction && self.random.random();
                self.place(sources, lines)?
            }
        };
        Some(Request {
            operation,
            target,
            name,
            // Tests compare texts in which modules are named.
            mentions: operation == Refactoring::RenameModule,
        })
    }

    fn function(&mut self, graph: &CodeGraph) -> Option<String> {
        let all = graph.files().flat_map(|file| &file.chunks);
        let functions = all.filter(|it| matches!(it.kind, ChunkKind::Function { .. }));
        let drawn = functions.choose(&mut self.random)?;
        Some(format!("{}.{}/{}", drawn.module, drawn.name, drawn.arity.1))
    }

    fn module(&mut self, graph: &CodeGraph) -> Option<String> {
        let (module, _) = graph.modules().choose(&mut self.random)?;
        Some(module.name.clone())
    }

    fn file<'s>(&mut self, sources: &'s Sources) -> Option<(&'s str, &'s str)> {
        let (path, text) = sources.iter().choose(&mut self.random)?;
        Some((path, text))
    }

    /// The beginning of a word, or some whole lines.
    fn place(&mut self, sources: &Sources, lines: bool) -> Option<String> {
        let (path, text) = self.file(sources)?;
        let (line, content) = text.lines().enumerate().choose(&mut self.random)?;
        if lines {
            return Some(format!(
                "{path}:{}-{}",
                line + 1,
                line + 1 + self.random.random_range(0..4)
            ));
        }
        let mut before = ' ';
        let starts = content.chars().enumerate().filter(|(_, now)| {
            let is_word = |it: char| it.is_alphanumeric() || it == '_';
            let starts = is_word(*now) && !is_word(before);
            before = *now;
            starts
        });
        let (column, _) = starts.choose(&mut self.random)?;
        Some(format!("{path}:{}:{}", line + 1, column + 1))
    }
}
