//! The requests behind a route: a line of `resources` stands for up to seven.

use super::Route;
use aiex_syntax::names::underscore;
use aiex_syntax::{keyword_value, kinds, named_children, slice, string_value};
use serde::{Deserialize, Serialize};
use tree_sitter::Node;

/// Actions in the order in which Phoenix lists them: name, method, what follows the path, and whether one record is meant.
const ACTIONS: [(&str, &str, &str, bool); 7] = [
    ("index", "GET", "", false),
    ("edit", "GET", "/edit", true),
    ("new", "GET", "/new", false),
    ("show", "GET", "", true),
    ("create", "POST", "", false),
    ("update", "PATCH", "", true),
    ("delete", "DELETE", "", true),
];

/// The options of `resources`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resource {
    /// Names of actions it has routes for, without a colon.
    pub actions: Vec<String>,
    /// `id`, unless it is named.
    pub param: String,
    /// There is one record only, without a key.
    pub singleton: bool,
}

/// A request that a router leads somewhere.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoutedRequest {
    /// `GET`; `*` for all.
    pub method: String,
    pub path: String,
    /// `index`, without a colon.
    pub action: Option<String>,
}

impl Resource {
    /// Reads the options of a call of `resources`; `None` where they are computed.
    pub(super) fn read(node: Node<'_>, text: &str) -> Option<Self> {
        let option = |key| keyword_value(node, key, text);
        let singleton = match option("singleton").map(|it| slice(it, text)) {
            None | Some("false") => false,
            Some("true") => true,
            Some(_) => return None,
        };
        let only = option("only").map(|it| atoms(it, text));
        let except = option("except").map(|it| atoms(it, text));
        let chosen: Vec<String> = match (only, except) {
            (Some(only), _) => only?,
            (None, Some(except)) => {
                let except = except?;
                let all = ACTIONS.iter().map(|(name, ..)| (*name).to_owned());
                all.filter(|name| !except.contains(name)).collect()
            }
            (None, None) => all_actions(),
        };
        let param = match option("param") {
            Some(param) => string_value(param, text)?,
            None => "id".to_owned(),
        };
        Some(Self {
            actions: chosen,
            param,
            singleton,
        })
    }
}

pub(super) fn all_actions() -> Vec<String> {
    let names = ACTIONS.iter().map(|(name, ..)| (*name).to_owned());
    names.collect()
}

impl Route {
    /// Writes out what the route answers. Empty where it cannot be known: the options of `resources` are computed.
    pub fn requests(&self) -> Vec<RoutedRequest> {
        if self.verb == "resources" {
            let resource = self.resource.as_ref();
            return resource.map_or_else(Vec::new, |it| behind(&self.path, it));
        }
        let action = self.action.as_deref().and_then(|it| it.strip_prefix(':'));
        vec![match self.verb.as_str() {
            "forward" => RoutedRequest {
                method: "*".to_owned(),
                path: format!("{}/*", self.path.trim_end_matches('/')),
                action: None,
            },
            "live" => RoutedRequest {
                method: "GET".to_owned(),
                path: self.path.clone(),
                action: None,
            },
            verb => RoutedRequest {
                method: verb.to_uppercase(),
                path: self.path.clone(),
                action: action.map(str::to_owned),
            },
        }]
    }
}

fn behind(path: &str, resource: &Resource) -> Vec<RoutedRequest> {
    let stem = path.trim_end_matches('/');
    let wanted = ACTIONS.iter().filter(|(name, ..)| {
        resource.actions.iter().any(|it| it == name) && !(resource.singleton && *name == "index")
    });
    wanted
        .map(|(name, method, rest, is_member)| {
            let key = if *is_member && !resource.singleton {
                format!("/:{}", resource.param)
            } else {
                String::new()
            };
            let path = format!("{stem}{key}{rest}");
            RoutedRequest {
                method: (*method).to_owned(),
                path: if path.is_empty() {
                    "/".to_owned()
                } else {
                    path
                },
                action: Some((*name).to_owned()),
            }
        })
        .collect()
}

/// `:order_id`, under which routes inside of `resources "/orders", OrderController do` know the record; `None` for a singleton.
pub(super) fn member_key(node: Node<'_>, controller: &str, text: &str) -> Option<String> {
    let option = |key| keyword_value(node, key, text);
    if option("singleton").is_some_and(|it| slice(it, text) == "true") {
        return None;
    }
    let written = |key| option(key).map(|it| string_value(it, text).unwrap_or_default());
    let name = written("name").unwrap_or_else(|| {
        let last = controller.rsplit('.').next().unwrap_or(controller).trim();
        underscore(last.strip_suffix("Controller").unwrap_or(last))
    });
    let param = written("param").unwrap_or_else(|| "id".to_owned());
    Some(format!(":{name}_{param}"))
}

/// `[:index, :show]` or `~w(index show)a`.
fn atoms(node: Node<'_>, text: &str) -> Option<Vec<String>> {
    if node.kind_id() == kinds().sigil {
        let words = string_value(node, text)?;
        return Some(words.split_whitespace().map(str::to_owned).collect());
    }
    let is_list = node.kind_id() == kinds().list;
    let items = named_children(node).into_iter();
    let atoms = items.map(|item| {
        let is_atom = item.kind_id() == kinds().atom;
        is_atom.then(|| slice(item, text).trim_start_matches(':').to_owned())
    });
    is_list.then(|| atoms.collect::<Option<_>>()).flatten()
}
