//! `aiex list templates`

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{table, time};
use aiex_proto::v1::{ListTemplatesRequest, TemplateInfo};
use serde_json::json;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let asked = ListTemplatesRequest {};
    let listed = invocation.call(async |client| Ok(client.list_templates(asked).await?))?;
    let shown = listed.templates.iter().map(json_replies::derived);
    let document = json!({"templates": shown.collect::<Vec<_>>()});
    invocation.output.either(&document, |theme| {
        let zone = time_zone();
        let row = |template: &TemplateInfo| {
            let (version, kind) = match (template.version, template.built_in) {
                (0, _) => (String::new(), "built-in"),
                (version, true) => (version.to_string(), "built-in"),
                (version, false) => (version.to_string(), "custom"),
            };
            let set = time(template.set_unix_ms, &zone);
            let by = template.set_by.clone();
            [template.name.clone(), kind.to_owned(), version, set, by]
        };
        let rows: Vec<_> = listed.templates.iter().map(row).collect();
        let headings = ["TEMPLATE", "ACTIVE", "VERSION", "SET", "BY"];
        table(headings, &rows, "no templates", theme)
    })?;
    Ok(Exit::Done)
}
