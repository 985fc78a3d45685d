//! Reads the tree from which Postgres plans a statement, as `debug_print_parse` prints it:
//! `{QUERY :targetList ({TARGETENTRY :expr {VAR :varno 1 :varattno 2} :resno 1})}`.
//!
//! The nodes are kept in one list, so that a deeply nested statement needs no recursion.

/// The position of a node in its [`QueryTree`]. The root has 0.
pub type NodeId = usize;

#[derive(Default)]
struct QueryNode<'a> {
    kind: &'a str,
    parent: Option<NodeId>,
    /// Each word and each child stands with the name of its field. Lists are flattened.
    words: Vec<(&'a str, &'a str)>,
    children: Vec<(&'a str, NodeId)>,
    /// The field that is being read.
    field: &'a str,
}

pub struct QueryTree<'a>(Vec<QueryNode<'a>>);

impl<'a> QueryTree<'a> {
    /// `None` if the text has no node.
    pub fn read(text: &'a str) -> Option<QueryTree<'a>> {
        let mut nodes: Vec<QueryNode> = Vec::new();
        let mut current_node: Option<NodeId> = None;
        for token in tokens(text) {
            let next_id = nodes.len();
            match (token, current_node.map(|id| &mut nodes[id])) {
                ("{", parent) => {
                    if let Some(parent) = parent {
                        parent.children.push((parent.field, next_id));
                    }
                    nodes.push(QueryNode { parent: current_node, ..QueryNode::default() });
                    current_node = Some(next_id);
                }
                (_, None) => {}
                ("}", Some(node)) => current_node = node.parent,
                (_, Some(node)) if node.kind.is_empty() => node.kind = token,
                (_, Some(node)) => match token.strip_prefix(':') {
                    Some(field) => node.field = field,
                    None => node.words.push((node.field, token)),
                },
            }
        }
        (!nodes.is_empty()).then_some(QueryTree(nodes))
    }

    pub fn kind(&self, id: NodeId) -> &str {
        self.0[id].kind
    }

    pub fn words(&self, id: NodeId, field: &str) -> impl Iterator<Item = &str> {
        self.0[id].words.iter().filter(move |(name, _)| *name == field).map(|(_, word)| *word)
    }

    pub fn number(&self, id: NodeId, field: &str) -> Option<usize> {
        self.words(id, field).next()?.parse().ok()
    }

    pub fn list(&self, id: NodeId, field: &str) -> Vec<NodeId> {
        self.0[id].children.iter().filter(|(name, _)| *name == field).map(|(_, child)| *child).collect()
    }

    pub fn child(&self, id: NodeId, field: &str) -> Option<NodeId> {
        self.list(id, field).first().copied()
    }

    pub fn children(&self, id: NodeId) -> Vec<NodeId> {
        self.0[id].children.iter().map(|(_, child)| *child).collect()
    }

    /// The query that contains the node, or the one that is `levels` further out.
    pub fn query_around(&self, id: NodeId, levels: usize) -> Option<NodeId> {
        std::iter::successors(Some(id), |id| self.0[*id].parent).filter(|id| self.kind(*id) == "QUERY").nth(levels)
    }
}

/// Words and braces. A backslash takes the meaning from a bracket. White space always ends a word, because Postgres
/// wraps its lines even at the spaces within a name.
fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut start = 0;
    let mut is_escaped = false;
    for (at, byte) in text.bytes().enumerate() {
        if byte.is_ascii_whitespace() || (!is_escaped && b"{}()".contains(&byte)) {
            tokens.push(&text[start..at]);
            if b"{}".contains(&byte) {
                tokens.push(&text[at..=at]);
            }
            start = at + 1;
        }
        is_escaped = !is_escaped && byte == b'\\';
    }
    tokens.retain(|token| !token.is_empty());
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::test_case::Random;

    #[test]
    fn names_cannot_change_the_shape_of_the_tree() {
        for seed in 0..200 {
            let mut random = Random::from_seed(seed);
            let parts = ["a", "ü", "\\{", "\\}", "\\(", "\\\\", "\\ ", "\\\n", ":", "\\\""];
            let name: String = (0..8).map(|_| random.choose(&parts)).collect();
            let text = format!("{{QUERY :list ({{ALIAS :name {name}}} {{VAR :varno\n{seed}}}) :last 3}}");
            let tree = QueryTree::read(&text).unwrap();
            assert_eq!(tree.list(0, "list"), [1, 2], "{text}");
            assert_eq!((tree.number(2, "varno"), tree.number(0, "last")), (Some(seed as usize), Some(3)));
        }
    }

    #[test]
    fn a_deep_or_broken_tree_is_read() {
        let text = format!("}} x {{QUERY {}", ":arg {OP ".repeat(50_000));
        assert_eq!(QueryTree::read(&text).unwrap().query_around(50_000, 0), Some(0));
    }
}
