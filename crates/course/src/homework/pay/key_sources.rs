//! Finds out how the first column of a statement's result is computed: from the clock, or in a way that may lose bits.
//!
//! It follows that column through the tree that the planner gets. `EXPLAIN` would not do: it has already folded
//! `extract(year from date 'today')` into a number, and does not say which column of a `with` query is which.

use std::collections::BTreeSet;

use super::query_tree::{NodeId, QueryTree};

/// The object ids of `date`, `time`, `timestamp`, `timestamptz` and `timetz`.
const TIME_TYPE_OIDS: [usize; 5] = [1082, 1083, 1114, 1184, 1266];

/// The object ids of the functions that read the clock although they have an argument, or return a text: both forms
/// of `age`, and `timeofday`.
const OTHER_CLOCK_FUNCTION_OIDS: [usize; 3] = [1386, 2059, 274];

/// The object ids of the functions whose results for two arguments are practically never equal: `md5`, the `sha` family,
/// `hashtextextended`, `concat`, `concat_ws`, `encode`, `convert_to`, the three behind `||`, and the cast from `int` to
/// `bigint`, which Postgres puts around a hash's seed.
const WIDE_FUNCTION_OIDS: [usize; 15] =
    [2311, 2321, 3419, 3420, 3421, 3422, 448, 3058, 3059, 1946, 1717, 1258, 2003, 2004, 481];

/// The object ids of `text`, `bytea` and `uuid`.
const WIDE_TYPE_OIDS: [usize; 3] = [25, 17, 2950];

/// Whether the first result column depends on the clock. `tree` is the statement's parse tree as Postgres prints it.
pub fn reads_clock(tree: &str) -> bool {
    QueryTree::read(tree).is_some_and(|tree| any_source(&tree, is_clock))
}

/// Whether the first result column is made only by joining values and by wide hashes. A search would then find nothing.
pub fn keeps_its_bits(tree: &str) -> bool {
    QueryTree::read(tree).is_some_and(|tree| !any_source(&tree, may_lose_bits))
}

/// Whether any node from which the first result column gets its value is wanted.
fn any_source(tree: &QueryTree, is_wanted: fn(&QueryTree, NodeId) -> bool) -> bool {
    let mut nodes_to_visit = query_column(tree, 0, 1);
    let mut visited = BTreeSet::new();
    while let Some(id) = nodes_to_visit.pop() {
        if is_wanted(tree, id) {
            return true;
        }
        if visited.insert(id) {
            nodes_to_visit.extend(value_sources(tree, id).unwrap_or_default());
        }
    }
    false
}

fn may_lose_bits(tree: &QueryTree, id: NodeId) -> bool {
    let is_none_of = |field, oids: &[usize]| !tree.number(id, field).is_some_and(|oid| oids.contains(&oid));
    match tree.kind(id) {
        "TARGETENTRY" | "ALIAS" | "PARAM" | "CONST" | "ROWEXPR" | "RELABELTYPE" => false,
        "VAR" => value_sources(tree, id).is_none(),
        "FUNCEXPR" => is_none_of("funcid", &WIDE_FUNCTION_OIDS),
        "OPEXPR" => is_none_of("opfuncid", &WIDE_FUNCTION_OIDS),
        "COERCEVIAIO" => is_none_of("resulttype", &WIDE_TYPE_OIDS),
        _ => true,
    }
}

fn is_clock(tree: &QueryTree, id: NodeId) -> bool {
    let is_time = |field| tree.number(id, field).is_some_and(|oid| TIME_TYPE_OIDS.contains(&oid));
    match tree.kind(id) {
        // Such as `current_date`.
        "SQLVALUEFUNCTION" => is_time("type"),
        "FUNCEXPR" if tree.number(id, "funcid").is_some_and(|oid| OTHER_CLOCK_FUNCTION_OIDS.contains(&oid)) => true,
        // Such as `now()`.
        "FUNCEXPR" => is_time("funcresulttype") && tree.list(id, "args").is_empty(),
        // Postgres has read the clock for `date 'today'` before it prints the tree. An invoice has no date, so no
        // other date has a reason to be in its key.
        "CONST" => is_time("consttype"),
        "COERCEVIAIO" => is_time("resulttype"),
        _ => false,
    }
}

/// The nodes from which this one gets its value.
fn value_sources(tree: &QueryTree, id: NodeId) -> Option<Vec<NodeId>> {
    match tree.kind(id) {
        "QUERY" => Some(query_column(tree, id, 0)),
        "VAR" => {
            let query = tree.query_around(id, tree.number(id, "varlevelsup")?)?;
            let table = *tree.list(query, "rtable").get(tree.number(id, "varno")?.checked_sub(1)?)?;
            table_column(tree, table, tree.number(id, "varattno")?)
        }
        _ => Some(tree.children(id)),
    }
}

/// The expressions of a query's column, counted from 1. Column 0 is the whole row.
fn query_column(tree: &QueryTree, query: NodeId, column_number: usize) -> Vec<NodeId> {
    let mut expressions = Vec::new();
    let mut queries = vec![query];
    while let Some(query) = queries.pop() {
        if tree.child(query, "setOperations").is_some() {
            queries.extend(tree.list(query, "rtable").iter().filter_map(|part| tree.child(*part, "subquery")));
        }
        let field = if tree.child(query, "returningList").is_some() { "returningList" } else { "targetList" };
        let columns = tree.list(query, field);
        expressions.extend(pick_column(&columns, column_number, columns.len()));
    }
    expressions
}

/// The expressions of a column of an entry in a `from` clause, counted like in [`query_column`].
fn table_column(tree: &QueryTree, table: NodeId, column_number: usize) -> Option<Vec<NodeId>> {
    if let Some(query) = tree.child(table, "subquery") {
        return Some(query_column(tree, query, column_number));
    }
    if let Some(levels) = tree.number(table, "ctelevelsup") {
        let ctes = tree.list(tree.query_around(table, levels)?, "cteList");
        let cte =
            ctes.into_iter().find(|candidate| tree.words(*candidate, "ctename").eq(tree.words(table, "ctename")))?;
        return Some(query_column(tree, tree.child(cte, "ctequery")?, column_number));
    }
    if tree.child(table, "values_lists").is_some() {
        // A list of types begins with the letter `o`.
        let width = tree.words(table, "coltypes").skip(1).count();
        return Some(pick_column(&tree.list(table, "values_lists"), column_number, width));
    }
    let columns = [tree.list(table, "joinaliasvars"), tree.list(table, "groupexprs")].concat();
    Some(if columns.is_empty() { tree.children(table) } else { pick_column(&columns, column_number, columns.len()) })
}

/// One column of rows that are `width` wide, or all of them for 0.
fn pick_column(cells: &[NodeId], column_number: usize, width: usize) -> Vec<NodeId> {
    match column_number {
        0 => cells.to_vec(),
        _ => cells.iter().copied().skip(column_number - 1).step_by(width.max(1)).collect(),
    }
}
