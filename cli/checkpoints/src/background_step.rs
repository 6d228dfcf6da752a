//! A step that had no beginning of its own: what background commands wrote between two looks at the tree.

use crate::authors::{Author, Evidence};
use crate::draft::Draft;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints};
use crate::object_store::ObjectId;
use aiex_contract::Writers;

impl Checkpoints<'_> {
    /// Leaves no checkpoint when all changes between the trees are known to be somebody else's.
    pub fn keep_background(
        &mut self,
        call_id: &str,
        [before, after]: [ObjectId; 2],
        writers: Option<&Writers>,
    ) -> Result<Option<(Checkpoint, Vec<std::path::PathBuf>)>, Error> {
        if let Some(writers) = writers.filter(|writers| !writers.has_gaps)
            && self.leaves_all_out(after, writers)?
        {
            return Ok(None);
        }
        let found = Evidence {
            writers,
            ..Evidence::default()
        }
        .attribute(&mut self.objects, [before, after], true)?;
        let changed = self
            .changes(before, after)?
            .into_iter()
            .map(|change| change.path);
        let paths = Vec::from_iter(changed.filter(|path| found.authors.of(path) != Author::Others));
        if paths.is_empty() {
            return Ok(None);
        }
        self.write(Checkpoint {
            after: Some(after),
            authors: Some(found.authors),
            ..self.next("background commands", call_id, before)?
        })
        .map(|step| Some((step, paths)))
    }

    /// A server that only builds assets needs no earlier tree, which may be pruned by now.
    fn leaves_all_out(&self, tree: ObjectId, writers: &Writers) -> Result<bool, Error> {
        let mut tree = Draft::of(&self.objects, tree)?;
        for path in writers.alone.iter().chain(&writers.shared) {
            if tree.get(&self.objects, path)? != Some(crate::tree::TreeEntry::LeftOut) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
