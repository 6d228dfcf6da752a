//! Hashes of expanded code that stay the same when lines move or the checkout is elsewhere.

use super::term::Term::{self, Atom, Binary, Charlist, Integer, List, Map, Other, Tuple};
use crate::inputs::hash;

/// The metadata that changes what code does.
const MEANINGFUL: [&str; 3] = ["version", "no_parens", "super"];

pub(super) struct CodeHash<'r> {
    /// The directory that the module was compiled in, with its last slash.
    root: &'r [u8],
    /// Its file, from there.
    source: &'r [u8],
    /// Every `line` is a place in the source.
    pub(super) only_describes: bool,
    bytes: Vec<u8>,
}

impl<'r> CodeHash<'r> {
    pub(super) const fn new(root: &'r str, source: &'r str) -> Self {
        Self {
            root: root.as_bytes(),
            source: source.as_bytes(),
            only_describes: false,
            bytes: Vec::new(),
        }
    }

    /// Of what was added since the last call.
    pub(super) fn finish(&mut self) -> u64 {
        let found = hash(&self.bytes);
        self.bytes.clear();
        found
    }

    pub(super) fn data(&mut self, term: &Term<'_>) {
        self.head(term);
        term.items().iter().for_each(|it| self.data(it));
    }

    /// Leaves out numbers, which in documentation are lines.
    pub(super) fn words(&mut self, term: &Term<'_>) {
        match term {
            Integer(_) => {}
            // the order of a map's keys differs between VMs
            Map(items) => {
                let entries = items.chunks(2).map(|pair| {
                    let mut entry = Self {
                        bytes: Vec::new(),
                        ..*self
                    };
                    pair.iter().for_each(|it| entry.words(it));
                    entry.finish()
                });
                let sum = entries.fold(0, u64::wrapping_add);
                self.bytes.extend(sum.to_le_bytes());
            }
            _ => {
                self.head(term);
                term.items().iter().for_each(|it| self.words(it));
            }
        }
    }

    pub(super) fn code(&mut self, term: &Term<'_>) {
        self.head(term);
        if let (Tuple(_), [form, meta, arguments]) = (term, term.items()) {
            for key in MEANINGFUL {
                self.data(meta.get(key).unwrap_or(&Other(&[])));
            }
            self.code(form);
            return self.code(arguments);
        }
        // Ecto, Logger and HEEx keep their place in the source as data, and HEEx a hash of it
        let has_file = self.only_describes || term.get("file").is_some_and(|it| self.is_source(it));
        let is_rendered = term.get("static").is_some();
        let mut follows_file = false;
        let mut items = Vec::from_iter(term.items());
        // Ecto writes the fields of a query in the order of a map, which differs between VMs
        if has_file || term.get("wheres").and(term.get("order_bys")).is_some() {
            items.sort_by_key(|it| it.items().first().and_then(Term::text));
        }
        for item in items {
            match (item, item.items()) {
                (Integer(_), _) if follows_file => {}
                (_, [Atom("line"), Integer(_)]) if has_file => {}
                (_, [Atom("fingerprint"), Integer(_) | Other(_)]) if is_rendered => {}
                _ => self.code(item),
            }
            follows_file = self.is_source(item);
        }
    }

    fn is_source(&self, term: &Term<'_>) -> bool {
        let is_it = |path: &[u8]| {
            path.starts_with(self.root) && (path.ends_with(b".ex") || path.ends_with(b"eex"))
        };
        !self.root.is_empty()
            && matches!(term, Binary(path) | Charlist(path) if is_it(path) || *path == self.source)
    }

    fn head(&mut self, term: &Term<'_>) {
        let (kind, bytes): (u8, &[u8]) = match term {
            Atom(text) => (0, text.as_bytes()),
            Integer(number) => (1, &number.to_le_bytes()),
            Binary(bytes) => (2, bytes),
            Charlist(bytes) => (3, bytes),
            Other(bytes) => (4, bytes),
            Tuple(_) => (5, &[]),
            List(_) => (6, &[]),
            Map(_) => (7, &[]),
        };
        let relative = bytes.strip_prefix(self.root);
        let bytes = relative.unwrap_or(bytes);
        self.bytes.extend([kind, u8::from(relative.is_some())]);
        self.bytes
            .extend(((bytes.len() + term.items().len()) as u32).to_le_bytes());
        self.bytes.extend_from_slice(bytes);
    }
}
