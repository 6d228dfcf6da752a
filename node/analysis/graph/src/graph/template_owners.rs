//! Which module renders a template file, and what the names in it mean there.
//!
//! `embed_templates` says it outright. Older projects go by names: `templates/cart/show.html.heex` belongs to `CartView`, and
//! `cart_live.html.heex` to the `CartLive` beside it.

use aiex_reading::module_facts::{Alias, Call, FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::names::underscore;
use std::collections::HashMap;
use std::sync::Arc;

/// Ends the name of a template that does not become a function of that name.
const NOT_CALLABLE: &str = " template";

/// The module behind a template file.
struct RenderingModule {
    file: usize,
    module: usize,
    /// What `embed_templates` puts behind the names of its functions.
    suffix: String,
    /// A LiveView has one template, whatever it is called.
    is_render: bool,
}

/// `embed_templates "cart_html/*", suffix: "_page"` in one module.
struct Embedding<'a> {
    file: usize,
    module: usize,
    /// From the project's root.
    pattern: String,
    suffix: &'a str,
}

/// Gives each template to the module that renders it; one that nobody renders stays alone.
pub(super) fn adopt(files: &mut [Arc<FileAnalysis>]) {
    // One that came from another graph has its module already.
    let is_alone = |file: &FileAnalysis| file.chunks.iter().all(|chunk| chunk.module.is_empty());
    let waits = |at: &usize| files[*at].is_template() && is_alone(&files[*at]);
    let templates: Vec<usize> = (0..files.len()).filter(waits).collect();
    if templates.is_empty() {
        return;
    }
    let embeddings = embeddings(files);
    let by_leaf = by_leaf(files);
    let owned = templates.into_iter().filter_map(|at| {
        let path = files[at].path.as_str();
        let owner = embedded(&embeddings, path)
            .or_else(|| of_view(files, &by_leaf, path))
            .or_else(|| of_neighbour(files, &by_leaf, path))?;
        Some((at, rendered(files, &files[at], &owner)))
    });
    let owned: Vec<(usize, FileAnalysis)> = owned.collect();
    for (at, file) in owned {
        files[at] = Arc::new(file);
    }
}

fn embeddings(files: &[Arc<FileAnalysis>]) -> Vec<Embedding<'_>> {
    let mut found = Vec::new();
    for (at, file) in files.iter().enumerate() {
        for chunk in &file.chunks {
            let is_embedding =
                matches!(&chunk.kind, ChunkKind::Data { call } if call == "embed_templates");
            let module = file
                .modules
                .iter()
                .position(|info| info.name == chunk.module);
            let is_from_file =
                matches!(&chunk.kind, ChunkKind::Data { call } if call == "function_from_file");
            if let Some(module) = module.filter(|_| is_from_file)
                && let Some((written, _)) = chunk
                    .name
                    .split('"')
                    .find(|it| it.ends_with("eex"))
                    .and_then(|it| it.rsplit_once('.'))
            {
                let from = if chunk.name.contains("__DIR__") {
                    folder(&file.path)
                } else {
                    "**"
                };
                found.push(Embedding {
                    file: at,
                    module,
                    pattern: joined(&[from, written.trim_start_matches("#{__DIR__}")]),
                    suffix: NOT_CALLABLE,
                });
            }
            if let Some(module) = module.filter(|_| is_embedding)
                && let Some((pattern, options)) = quoted(&chunk.name)
            {
                let option = |key| Some(quoted(options.split_once(key)?.1)?.0);
                let root = option("root:").unwrap_or_default();
                found.push(Embedding {
                    file: at,
                    module,
                    pattern: joined(&[folder(&file.path), root, pattern]),
                    suffix: option("suffix:").unwrap_or_default(),
                });
            }
        }
    }
    found
}

/// The first text in quotes, and what follows it.
fn quoted(text: &str) -> Option<(&str, &str)> {
    text.split_once('"')?.1.split_once('"')
}

fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Parts of a path as one, without `.` and `..`.
fn joined(parts: &[&str]) -> String {
    let mut names = Vec::new();
    for name in parts.iter().flat_map(|part| part.split('/')) {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()),
            _ => names.push(name),
        }
    }
    names.join("/")
}

fn embedded(embeddings: &[Embedding<'_>], path: &str) -> Option<RenderingModule> {
    let name = path.rsplit_once('.')?.0;
    let found = embeddings.iter().find(|it| fits(&it.pattern, name))?;
    Some(RenderingModule {
        file: found.file,
        module: found.module,
        suffix: found.suffix.to_owned(),
        is_render: false,
    })
}

/// Whether a path fits a pattern of `Path.wildcard/2` with `*` and `**`.
fn fits(pattern: &str, path: &str) -> bool {
    let (first, rest) = match pattern.split_once('/') {
        Some((first, rest)) => (first, Some(rest)),
        None => (pattern, None),
    };
    let (folder, below) = match path.split_once('/') {
        Some((folder, below)) => (folder, Some(below)),
        None => (path, None),
    };
    match (first, rest, below) {
        ("**", Some(rest), _) => {
            fits(rest, path) || below.is_some_and(|below| fits(pattern, below))
        }
        (_, Some(rest), Some(below)) => fits_part(first, folder) && fits(rest, below),
        (_, None, None) => fits_part(first, folder),
        _ => false,
    }
}

fn fits_part(pattern: &str, name: &str) -> bool {
    let Some((start, mut rest)) = pattern.split_once('*') else {
        return pattern == name;
    };
    let Some(mut name) = name.strip_prefix(start) else {
        return false;
    };
    while let Some((middle, after)) = rest.split_once('*') {
        let Some(found) = name.find(middle) else {
            return false;
        };
        (name, rest) = (&name[found + middle.len()..], after);
    }
    name.ends_with(rest)
}

/// Modules by the last part of the path their name would have.
type ByLeaf = HashMap<String, Vec<(usize, usize)>>;

fn by_leaf(files: &[Arc<FileAnalysis>]) -> ByLeaf {
    let mut found = ByLeaf::new();
    for (at, file) in files.iter().enumerate() {
        for (module, info) in file.modules.iter().enumerate() {
            let leaf = underscore(info.name.rsplit('.').next().unwrap_or(&info.name));
            found.entry(leaf).or_default().push((at, module));
        }
    }
    found
}

/// `lib/shop_web/templates/admin/cart/show.html.heex` → `ShopWeb.Admin.CartView`.
fn of_view(files: &[Arc<FileAnalysis>], by_leaf: &ByLeaf, path: &str) -> Option<RenderingModule> {
    let (root, below) = path.rsplit_once("/templates/")?;
    let view = format!("{}_view", folder(below));
    let leaf = view.rsplit('/').next()?;
    let fitting = by_leaf.get(leaf)?.iter().filter(|(file, module)| {
        let file = &files[*file];
        let name = underscore(&file.modules[*module].name);
        let fits = name
            .strip_suffix(&view)
            .is_some_and(|above| above.is_empty() || above.ends_with('/'));
        fits && file.path.starts_with(root)
    });
    // `ShopWeb.API.CartView` fits, too, and has its templates in `api/cart`
    let found = fitting
        .min_by_key(|(file, module)| files[*file].modules[*module].name.matches('.').count())?;
    let (file, name) = (&files[found.0], path.rsplit('/').next()?.split('.').next()?);
    // a view renders it as "show.html", which is not its function `show`
    let is_taken = file
        .chunks
        .iter()
        .any(|it| it.name == name && matches!(it.kind, ChunkKind::Function { .. }));
    Some(RenderingModule {
        file: found.0,
        module: found.1,
        suffix: if is_taken { NOT_CALLABLE } else { "" }.to_owned(),
        is_render: false,
    })
}

/// `live/cart_live.html.heex` → the module `CartLive` in a file of the same folder.
fn of_neighbour(
    files: &[Arc<FileAnalysis>],
    by_leaf: &ByLeaf,
    path: &str,
) -> Option<RenderingModule> {
    let leaf = path.rsplit('/').next()?.split('.').next()?;
    let beside = |(file, _): &&(usize, usize)| folder(&files[*file].path) == folder(path);
    let found = by_leaf.get(leaf)?.iter().find(beside)?;
    Some(RenderingModule {
        file: found.0,
        module: found.1,
        suffix: String::new(),
        is_render: true,
    })
}

/// The template as a part of its module.
fn rendered(
    files: &[Arc<FileAnalysis>],
    template: &FileAnalysis,
    owner: &RenderingModule,
) -> FileAnalysis {
    let file = &files[owner.file];
    let module = &file.modules[owner.module];
    let aliases = module_aliases(file, module);
    let mut own = template.clone();
    for chunk in &mut own.chunks {
        chunk.module.clone_from(&module.name);
        if owner.is_render {
            "render".clone_into(&mut chunk.name);
        }
        chunk.name.push_str(&owner.suffix);
    }
    let meant = |mut call: Call| {
        call.from_module.clone_from(&module.name);
        call.module = call.module.map(|written| resolve(&aliases, &written));
        call
    };
    own.calls = own.calls.into_iter().map(meant).collect();
    own.closing_tags = own.closing_tags.into_iter().map(meant).collect();
    own
}

/// The aliases that hold in all of a module, innermost last; those of single functions do not count.
pub fn module_aliases(file: &FileAnalysis, module: &ModuleInfo) -> Vec<Alias> {
    let in_function = |line: u32| {
        let holds = |chunk: &Chunk| {
            matches!(chunk.kind, ChunkKind::Function { .. })
                && chunk
                    .spans
                    .iter()
                    .any(|span| (span.start_line..=span.end_line).contains(&line))
        };
        file.chunks.iter().any(holds)
    };
    let nested = file.modules.iter().filter_map(|inner| {
        let below = inner.name.strip_prefix(&module.name)?.strip_prefix('.')?;
        let short = below.split('.').next()?;
        Some(Alias {
            short: short.to_owned(),
            full: format!("{}.{short}", module.name),
            line: inner.span.start_line,
        })
    });
    let written = module
        .aliases
        .iter()
        .filter(|alias| !in_function(alias.line));
    let mut all: Vec<Alias> = nested.chain(written.cloned()).collect();
    all.sort_by_key(|alias| alias.line);
    all
}

/// The full name of a module as it is written where some aliases hold.
pub fn resolve(aliases: &[Alias], written: &str) -> String {
    if let Some(full) = written.strip_prefix("Elixir.") {
        return full.to_owned();
    }
    let first = written.split('.').next().unwrap_or(written);
    let alias = aliases.iter().rev().find(|alias| alias.short == first);
    alias.map_or_else(
        || written.to_owned(),
        |alias| format!("{}{}", alias.full, &written[first.len()..]),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_those_of_the_path_module() {
        for (pattern, path, expected) in [
            ("cart_html/*", "cart_html/show.html", true),
            ("cart_html/*", "cart_html/a/show.html", false),
            ("cart_html/*", "card_html/show.html", false),
            ("**/*", "a/b/show.html", true),
            ("**/*", "show.html", true),
            ("*", "show.html", true),
            ("s*w.*", "show.html", true),
            ("s*w", "show.html", false),
            ("a/show.html", "a/show.html", true),
            ("a", "a/b", false),
        ] {
            assert_eq!(fits(pattern, path), expected, "{pattern} {path}");
        }
    }
}
