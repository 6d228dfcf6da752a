//! Every refactoring, described once: commands, help, the manual's table and messages come from here.

use serde::{Deserialize, Serialize};

/// What a refactoring takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operands {
    /// A position or range in a file.
    Place,
    PlaceAndName,
    /// A file, a module, a function or a position.
    Target,
    TargetAndStyle,
    FunctionAndName,
    FunctionAndModule,
    ModuleAndName,
    ModuleAndFunctions,
}

impl Operands {
    /// Whether the refactoring follows callers through the project; those outside of it are left behind.
    pub const fn reach_callers(self) -> bool {
        matches!(
            self,
            Self::FunctionAndName
                | Self::FunctionAndModule
                | Self::ModuleAndName
                | Self::ModuleAndFunctions
        )
    }
}

/// What people and programs are told of one refactoring.
#[derive(Debug, Clone, Copy)]
pub struct RefactoringDescription {
    /// As in tasks; the command has dashes.
    pub name: &'static str,
    pub operands: Operands,
    /// What it does, to follow "cannot" or "would".
    pub phrase: &'static str,
    /// One line of help.
    pub summary: &'static str,
    /// A paragraph of the long help; may be empty.
    pub details: &'static str,
    /// Arguments of its command.
    pub examples: &'static [&'static str],
}

macro_rules! refactorings {
    ($($variant:ident { name: $name:literal, $($field:tt)* })*) => {
        /// A change of code that keeps what it does.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum Refactoring {
            $(#[serde(rename = $name)] $variant,)*
        }

        impl Refactoring {
            /// Every refactoring, in the order they are offered.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            /// Returns its name, operands and help.
            pub const fn description(self) -> RefactoringDescription {
                match self {
                    $(Self::$variant => RefactoringDescription { name: $name, $($field)* },)*
                }
            }
        }
    };
}

impl Refactoring {
    /// Returns its word behind `aiex refactor code`.
    pub fn command(self) -> String {
        self.description().name.replace('_', "-")
    }

    /// Says what it does, to follow "cannot" or "would".
    pub const fn phrase(self) -> &'static str {
        self.description().phrase
    }
}

refactorings! {
    RenameFunction {
        name: "rename_function",
        operands: Operands::FunctionAndName,
        phrase: "rename the function",
        summary: "Rename a function and every call of it",
        details: "The diff is shown before anything changes; afterwards the project is compiled and the affected \
            tests run.",
        examples: &["Shop.Cart.sum/1 total --dry-run", "lib/shop/cart.ex:12:9 total --yes"],
    }
    RenameModule {
        name: "rename_module",
        operands: Operands::ModuleAndName,
        phrase: "rename the module",
        summary: "Rename a module, all references to it, its test and their files",
        details: "Aliases, structs, configuration and doc examples are updated. Other mentions of the module are listed.",
        examples: &["Shop.Cart Shop.Basket --dry-run", "Shop.Cart Shop.Basket --mentions --yes"],
    }
    RenameVariable {
        name: "rename_variable",
        operands: Operands::PlaceAndName,
        phrase: "rename the variable",
        summary: "Rename a variable where it is bound and everywhere it is read",
        details: "A later rebinding of the same name is not renamed. A line number is enough if that line binds only one variable.",
        examples: &["lib/shop/cart.ex:12 total --dry-run", "lib/shop/cart.ex:12:9 total --yes"],
    }
    ExtractFunction {
        name: "extract_function",
        operands: Operands::PlaceAndName,
        phrase: "extract a function",
        summary: "Extract an expression or whole statements into a private function",
        details: "Variables that the selection reads become parameters; those used after it are returned. The new function is placed below the original.",
        examples: &["lib/shop/cart.ex:10-18 discount --dry-run", "lib/shop/cart.ex:12:9-12:31 discount --yes"],
    }
    ExtractVariable {
        name: "extract_variable",
        operands: Operands::PlaceAndName,
        phrase: "extract a variable",
        summary: "Extract an expression into a variable, bound before its statement",
        details: "A PLACE means the largest expression that begins there.",
        examples: &["lib/shop/cart.ex:12:9-12:31 discount --yes"],
    }
    ExtractAlias {
        name: "extract_alias",
        operands: Operands::Place,
        phrase: "extract an alias",
        summary: "Add an alias for a fully qualified module and use it in the enclosing module",
        details: "",
        examples: &["lib/shop/cart.ex:12:9 --yes"],
    }
    InlineFunction {
        name: "inline_function",
        operands: Operands::Target,
        phrase: "inline the function",
        summary: "Replace calls of a private function with its body, and remove the function",
        details: "The function must have one clause and plain parameters. A body of several statements is inlined only where the call is a standalone statement. Side effects are never repeated or reordered.",
        examples: &["Shop.Cart.discount/1 --dry-run"],
    }
    InlineVariable {
        name: "inline_variable",
        operands: Operands::Place,
        phrase: "inline the variable",
        summary: "Replace uses of a variable with its value, and remove its binding",
        details: "",
        examples: &["lib/shop/cart.ex:12 --yes"],
    }
    InlineAlias {
        name: "inline_alias",
        operands: Operands::Place,
        phrase: "inline the alias",
        summary: "Replace an alias with the full module name, and remove the alias",
        details: "",
        examples: &["lib/shop/cart.ex:3 --yes"],
    }
    ToPipe {
        name: "to_pipe",
        operands: Operands::Place,
        phrase: "write the calls as a pipe",
        summary: "Write nested calls as a pipe: f(g(x), y) becomes x |> g() |> f(y)",
        details: "",
        examples: &["lib/shop/cart.ex:12:5 --yes"],
    }
    FromPipe {
        name: "from_pipe",
        operands: Operands::Place,
        phrase: "write the pipe as calls",
        summary: "Write a pipe as nested calls",
        details: "",
        examples: &["lib/shop/cart.ex:12 --yes"],
    }
    IfToCase {
        name: "if_to_case",
        operands: Operands::Place,
        phrase: "write the if as a case",
        summary: "Write an if or unless as a case",
        details: "",
        examples: &["lib/shop/cart.ex:12 --yes"],
    }
    CaseToIf {
        name: "case_to_if",
        operands: Operands::Place,
        phrase: "write the case as an if",
        summary: "Write a case over true and false as an if",
        details: "",
        examples: &["lib/shop/cart.ex:12 --yes"],
    }
    UnderscoreUnused {
        name: "underscore_unused",
        operands: Operands::Target,
        phrase: "underscore unused variables",
        summary: "Prefix unused variables with an underscore",
        details: "",
        examples: &["lib/shop/cart.ex --dry-run", "Shop.Cart.total/1 --yes"],
    }
    OrganizeAliases {
        name: "organize_aliases",
        operands: Operands::TargetAndStyle,
        phrase: "organize the aliases",
        summary: "Sort the aliases of each module and remove those never used",
        details: "A comment or an empty line ends a group; groups are sorted separately.",
        examples: &["lib/shop/cart.ex --dry-run", "Shop.Cart --style split --yes"],
    }
    AddImpl {
        name: "add_impl",
        operands: Operands::Target,
        phrase: "add @impl",
        summary: "Add @impl true to the callbacks that lack it",
        details: "",
        examples: &["Shop.Stock --yes"],
    }
    AddSpec {
        name: "add_spec",
        operands: Operands::Target,
        phrase: "add a @spec",
        summary: "Add a @spec to public functions that lack one",
        details: "Types are inferred from patterns, guards and obvious return values; anything else becomes term.",
        examples: &["Shop.Cart.total/1 --dry-run"],
    }
    MoveFunction {
        name: "move_function",
        operands: Operands::FunctionAndModule,
        phrase: "move the function",
        summary: "Move a public function to another module and update its callers",
        details: "Docs and specs move with it. Anything it uses from its old module must be public.",
        examples: &["Shop.Cart.discount/1 Shop.Price --dry-run"],
    }
    SplitModule {
        name: "split_module",
        operands: Operands::ModuleAndFunctions,
        phrase: "split the module",
        summary: "Move functions into a new module and update their callers",
        details: "Private functions, attributes, aliases and imports that only they use move with them. The new file's path follows from the module name.",
        examples: &["Shop.Cart Shop.Price --functions discount/1,total/2 --dry-run"],
    }
}
