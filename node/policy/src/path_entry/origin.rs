//! Finds the part of the project that an entry names when it starts somewhere else: at `/`, at `~` or in a folder above.

use super::{PathList, choices, normalise};
use std::path::Path;

/// Where the file with an entry lies on this machine. All paths are absolute.
#[derive(Clone, Copy)]
pub struct PathOrigin<'o> {
    pub project: &'o Path,
    /// Relative entries start here. It is the project, or a folder above it.
    pub directory: &'o Path,
    pub home: Option<&'o Path>,
    /// Says whether a path leads to the project's folder, perhaps through a symbolic link.
    pub is_project: &'o dyn Fn(&Path) -> bool,
}

impl std::fmt::Debug for PathOrigin<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "PathOrigin({})", self.directory.display())
    }
}

impl PathOrigin<'_> {
    /// Returns what a spelling names in the project when it is read from the settings' folder, or as an absolute path.
    pub(super) fn other_readings(
        &self,
        spelling: &str,
        is_bare_name: bool,
        list: PathList,
    ) -> Vec<String> {
        let mut patterns = self.patterns_below(self.directory, spelling, list);

        // A bare name may be that of a folder between the settings and the project.
        let between = self.project.strip_prefix(self.directory).into_iter();
        let mut between = between.flatten().map(|name| name.to_string_lossy());
        if is_bare_name && between.any(|name| list.star().covers(spelling, &name)) {
            patterns.push("*".to_owned());
        }

        // Claude Code marks an absolute path with two slashes. With one, the path has to spell out the project's folder.
        if spelling.starts_with("//") {
            patterns.extend(self.patterns_below(Path::new("/"), spelling, list));
        } else if spelling.starts_with('/') {
            let mut absolute = self.through_project(&joined(Path::new("/"), spelling), list);

            // In a container whose project is at `/app`, `exclude = ["/app"]` still means the project's folder `app`.
            if list == PathList::Exclude && self.project.iter().count() == 2 {
                absolute.retain(|pattern| !pattern.trim_matches('*').is_empty());
            }
            patterns.extend(absolute);
        }
        patterns
    }

    /// Returns the patterns for what `path` names in the project when it starts at `start`.
    pub(super) fn patterns_below(&self, start: &Path, path: &str, list: PathList) -> Vec<String> {
        let absolute = joined(start, path);
        let project = self.project.to_string_lossy();

        let mut patterns = self.through_project(&absolute, list);
        for pattern in choices::of_depths(&absolute, list) {
            patterns.extend(remainders(&pattern, project.trim_end_matches('/'), list));
        }
        patterns
    }

    /// Returns the rest of an absolute pattern whose beginning leads to the project's folder.
    fn through_project(&self, absolute: &str, list: PathList) -> Vec<String> {
        let slashes = absolute.match_indices('/').map(|(position, _)| position);
        let end = slashes
            .chain([absolute.len()])
            .find(|&end| end > 0 && (self.is_project)(Path::new(&absolute[..end])));

        match end.map(|end| absolute[end..].trim_start_matches('/')) {
            None => Vec::new(),
            Some("") => vec!["*".to_owned()],
            Some(rest) => choices::of_depths(rest, list),
        }
    }
}

/// Joins a folder and a pattern into an absolute pattern without `.` and `..`.
pub(super) fn joined(start: &Path, path: &str) -> String {
    let whole = format!("{}/{path}", start.display());
    let (_, names) = normalise(&whole);
    format!("/{}", names.join("/"))
}

/// Returns what can remain of an absolute pattern once it has matched the project's folder.
fn remainders(pattern: &str, project: &str, list: PathList) -> Vec<String> {
    if list.star().covers(pattern, project) {
        return vec!["*".to_owned()];
    }
    let folder = format!("{project}/");
    let reaches_project = |end: usize| list.star().fits(&pattern[..end], &folder);

    let mut found = Vec::new();
    for (position, sign) in pattern.match_indices(['/', '*']) {
        if sign == "/" {
            found.extend(reaches_project(position + 1).then(|| &pattern[position + 1..]));
        } else if !pattern[..position].ends_with('*') {
            // Stars that reach the project's folder go on matching inside it, so they stay in the remainder.
            let end = pattern.len() - pattern[position..].trim_start_matches('*').len();
            found.extend(reaches_project(end).then(|| &pattern[position..]));
        }
    }
    found.into_iter().map(str::to_owned).collect()
}
