//! The file that a path means which names none: `cart.ex` for `lib/cart.ex`, `Shop.Cart` for the file of the module.

use aiex_project::{ProjectError, WalkFilter, WorkspacePath, walk};

use super::Executor;
use crate::error::{Error, Result};

/// Paths alike in this many of a hundred letters are taken for one and its slip.
const ALIKE_PERCENT_MIN: usize = 60;

impl Executor {
    /// Gives the only file that a path can mean.
    ///
    /// # Errors
    /// [`Error::Misnamed`] with a path much like it, else [`ProjectError::Missing`].
    pub(super) fn meant_file(&self, path: String) -> Result<String> {
        let root = self.workspace.project();
        let files = walk(root, &WorkspacePath::root(), WalkFilter::Sources)?.files;
        let ending = format!("/{}", path.trim_start_matches("./"));
        let is_meant = |file: &&WorkspacePath| match is_module(&path) {
            true => root
                .read_text(file)
                .is_ok_and(|text| text.content.contains(&format!("defmodule {path} do"))),
            false => file.as_str().ends_with(&ending),
        };
        let meant: Vec<&WorkspacePath> = files.iter().filter(is_meant).take(2).collect();
        if let [only] = meant.as_slice() {
            return Ok(only.to_string());
        }
        let alike = files
            .iter()
            .map(|file| (likeness(file.as_str(), &path), file));
        match alike.max_by_key(|(likeness, _)| *likeness) {
            Some((likeness, nearest)) if likeness >= ALIKE_PERCENT_MIN => Err(Error::Misnamed {
                path,
                nearest: nearest.to_string(),
            }),
            _ => Err(ProjectError::Missing { path }.into()),
        }
    }
}

fn is_module(path: &str) -> bool {
    let is_part = |part: &str| {
        part.starts_with(|first: char| first.is_ascii_uppercase())
            && part
                .chars()
                .all(|letter| letter.is_alphanumeric() || letter == '_')
    };
    path.split('.').all(is_part)
}

/// Letters that two paths share at their beginning and end, of a hundred.
fn likeness(one: &str, other: &str) -> usize {
    let shared =
        |pairs: &mut dyn Iterator<Item = (u8, u8)>| pairs.take_while(|(a, b)| a == b).count();
    let start = shared(&mut one.bytes().zip(other.bytes()));
    let end = shared(&mut one.bytes().rev().zip(other.bytes().rev()));
    let (short, long) = (one.len().min(other.len()), one.len().max(other.len()));
    (start + end).min(short) * 100 / long.max(1)
}
