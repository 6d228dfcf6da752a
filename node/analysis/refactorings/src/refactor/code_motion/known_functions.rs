//! What known functions risk and give. A function that is not listed may do anything.

use super::effects::Grade;
use super::type_inference::ValueKind;
use aiex_reading::side_effects::of_remote;

/// Modules whose functions only give a value, unless [`of_remote`] says otherwise.
const PURE_MODULES: &str = " Access Atom Base Bitwise Date DateTime Decimal Enum Float Function Integer Jason Keyword List Map MapSet \
NaiveDateTime Range Regex String Time Tuple URI Version :binary :lists :maps :math :proplists :queue :string :unicode ";

/// Functions of these modules that raise for values of the right type, too. So do all with a `!`.
const RAISING: &str = " to_integer to_float to_existing_atom to_atom max min max_by min_by min_max min_max_by reduce div mod \
floor_div pow compare ";

/// Functions that call a function they are given as the last argument.
const CALLING: &str = " all? any? chunk_by chunk_while count count_until dedup_by drop_while each filter filter_map find find_index \
find_value flat_map flat_map_reduce foldl foldr frequencies_by get_and_update get_lazy group_by into map map_every map_intersperse \
map_join map_reduce max_by min_by min_max_by new new_by partition product_by pop_lazy put_new_lazy reduce reduce_while reject \
replace_lazy scan sort_by split_while split_with sum_by take_while uniq_by update update! zip_reduce zip_with with_index ";

/// Kernel functions and special forms that give a value for whatever they get.
const TOTAL_LOCAL: &str = " inspect is_atom is_binary is_bitstring is_boolean is_exception is_float is_function is_integer is_list \
is_map is_nil is_number is_pid is_port is_reference is_struct is_tuple max min quote match? ";

/// Kernel functions that raise for values of a wrong type only.
const TYPED_LOCAL: &str = " abs binary_slice bit_size byte_size ceil floor get_in is_map_key length map_size not put_in round struct \
then tap to_charlist to_string trunc tuple_size update_in sigil ";

/// Kernel functions that raise for values of the right type, too, and whatever leaves the function.
const RAISING_LOCAL: &str =
    " binary_part div elem exit hd pop_in put_elem raise rem reraise struct! throw tl ";

fn lists(names: &str, name: &str) -> bool {
    names.contains(&format!(" {name} "))
}

/// What a call of a Kernel function risks, whatever its arguments are; `None` when it is none.
pub(super) fn of_kernel(name: &str) -> Option<Grade> {
    [
        (TOTAL_LOCAL, Grade::None),
        (TYPED_LOCAL, Grade::Type),
        (RAISING_LOCAL, Grade::Raise),
        (" self node ", Grade::Process),
    ]
    .into_iter()
    .find(|(names, _)| lists(names, name))
    .map(|(_, grade)| grade)
}

/// The same for a function of another module.
pub(super) fn of_module(module: &str, name: &str) -> Grade {
    if !lists(PURE_MODULES, module) || of_remote(module, name).is_some() {
        Grade::Effect
    } else if name.ends_with('!')
        || lists(RAISING, name)
        || module.starts_with(':')
        || module == "Decimal"
    {
        Grade::Raise
    } else {
        Grade::Type
    }
}

/// Whether a function calls what it gets as its last argument.
pub(super) fn calls_its_last(module: Option<&str>, name: &str) -> bool {
    match module {
        None => matches!(name, "then" | "tap" | "update_in" | "get_and_update_in"),
        Some(_) => lists(CALLING, name),
    }
}

/// Functions that never fail when their arguments are of these kinds.
#[rustfmt::skip]
const SAFE: &[(&str, &str, &[ValueKind])] = &[
    ("String", " upcase downcase capitalize trim trim_leading trim_trailing length reverse split graphemes codepoints first last valid? to_charlist ", &[ValueKind::Text]),
    ("String", " contains? starts_with? ends_with? split trim trim_leading trim_trailing equal? ", &[ValueKind::Text, ValueKind::Text]),
    ("String", " at ", &[ValueKind::Text, ValueKind::Integer]),
    ("String", " replace ", &[ValueKind::Text, ValueKind::Text, ValueKind::Text]),
    ("Enum", " count reverse to_list uniq dedup sort empty? frequencies with_index ", &[ValueKind::List]),
    ("Enum", " at take drop ", &[ValueKind::List, ValueKind::Integer]),
    ("Enum", " count reverse to_list empty? ", &[ValueKind::Map]),
    ("List", " first flatten ", &[ValueKind::List]),
    ("Map", " keys values to_list ", &[ValueKind::Map]),
    ("Map", " merge ", &[ValueKind::Map, ValueKind::Map]),
    ("Integer", " to_string to_charlist ", &[ValueKind::Integer]),
    ("Atom", " to_string to_charlist ", &[ValueKind::Atom]),
    ("", " abs round trunc ceil floor to_string ", &[ValueKind::Integer]),
    ("", " to_string byte_size bit_size ", &[ValueKind::Text]),
    ("", " to_string ", &[ValueKind::Atom]),
    ("", " not ", &[ValueKind::Boolean]),
    ("", " length ", &[ValueKind::List]),
    ("", " map_size ", &[ValueKind::Map]),
    ("", " tuple_size ", &[ValueKind::Tuple]),
];

/// Functions of a map that take any key and any value behind it.
const OF_MAPS: &str = " get put delete has_key? put_new fetch pop ";

/// Whether a call never fails, as its arguments are of the kinds that it needs.
pub(super) fn is_safe(module: Option<&str>, name: &str, kinds: &[Option<ValueKind>]) -> bool {
    let of_map = module == Some("Map") && lists(OF_MAPS, name);
    let has_kinds = |wanted: &[ValueKind]| {
        wanted.len() == kinds.len()
            && wanted
                .iter()
                .zip(kinds)
                .all(|(wanted, kind)| kind.is_some_and(|kind| kind.is(*wanted)))
    };
    of_map && kinds.len() > 1 && kinds[0].is_some_and(|kind| kind.is(ValueKind::Map))
        || SAFE.iter().any(|(of, names, wanted)| {
            *of == module.unwrap_or_default() && lists(names, name) && has_kinds(wanted)
        })
}

/// What functions give whenever they give something.
#[rustfmt::skip]
const GIVES: &[(&str, &str, ValueKind)] = &[
    ("String", " upcase downcase capitalize trim trim_leading trim_trailing reverse replace slice duplicate pad_leading pad_trailing replace_prefix replace_suffix ", ValueKind::Text),
    ("String", " length to_integer ", ValueKind::Integer),
    ("String", " split graphemes codepoints to_charlist ", ValueKind::List),
    ("Enum", " count ", ValueKind::Integer),
    ("Enum", " join map_join ", ValueKind::Text),
    ("Enum", " map filter reject flat_map sort sort_by reverse to_list uniq uniq_by dedup take drop take_while drop_while zip with_index concat chunk_every chunk_by scan shuffle ", ValueKind::List),
    ("Enum", " group_by frequencies frequencies_by ", ValueKind::Map),
    ("Map", " new put put_new delete merge drop take update update! replace replace! ", ValueKind::Map),
    ("Map", " keys values to_list ", ValueKind::List),
    ("Integer", " to_string ", ValueKind::Text),
    ("Atom", " to_string ", ValueKind::Text),
    ("", " to_string inspect ", ValueKind::Text),
    ("", " length byte_size bit_size map_size tuple_size round trunc floor ceil div rem ", ValueKind::Integer),
    ("", " not ", ValueKind::Boolean),
];

/// The kind of value a call gives.
pub(super) fn given(module: Option<&str>, name: &str) -> Option<ValueKind> {
    let asks = match module {
        None => name.starts_with("is_") && of_kernel(name).is_some() || name == "match?",
        Some(module) => name.ends_with('?') && lists(PURE_MODULES, module),
    };
    if asks {
        return Some(ValueKind::Boolean);
    }
    let module = module.unwrap_or_default();
    let mut rows = GIVES.iter();
    rows.find(|(of, names, _)| *of == module && lists(names, name))
        .map(|(_, _, kind)| *kind)
}
