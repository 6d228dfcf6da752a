//! The map of a project's modules, laid out and drawn as SVG, for `aiex analyze code --html` and the console.

mod diagram;

pub use diagram::{
    Arrow, BOXES_MAX, Node, Picture, Styling, arrows_of, collapse_namespaces, cycles,
};
