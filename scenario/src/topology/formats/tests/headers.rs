//! Nodes can have the names of columns, so a link can look like a header.

use super::{FileLink, FileNode, Network, error, ms, parse};

/// Common names, both for two nodes and for the columns with the ends of links.
const PAIRS: [(&str, &str); 5] =
    [("node1", "node2"), ("Node_2", "Node_1"), ("node-a", "node-b"), ("u", "v"), ("V", "u")];

/// The numbers of nodes and of links.
fn size(text: &str) -> (usize, usize) {
    let network = parse(text);
    (network.nodes.len(), network.links.len())
}

fn warnings(text: &str) -> Vec<String> {
    let (_, remarks) = Network::parse_with_remarks("file", text).unwrap();
    remarks.warnings.into_iter().map(|(what, _)| what).collect()
}

#[test]
fn row_with_a_number_is_a_link() {
    for (a, b) in PAIRS.into_iter().chain([("source", "target"), ("src", "dst"), ("node", "city")])
    {
        let text = format!("source,target,latency\n{a},{b},10 ms\n{b},x,20\n");
        let latencies: Vec<_> = parse(&text).links.iter().map(|link| link.there.latency).collect();

        assert_eq!(latencies, [ms(10.0), ms(20.0)], "{text}");
    }
}

#[test]
fn bad_value_does_not_turn_a_link_into_a_header() {
    for value in ["#DIV/0!", "about 10", "-10"] {
        let message =
            error(&format!("source,target,latency\nnode1,node2,{value}\nnode2,node3,20\n"));

        assert!(message.starts_with("file:2:13"), "{message}");
    }
}

#[test]
fn common_names_of_nodes_make_a_link() {
    for (a, b) in PAIRS {
        for text in [
            format!("source,target\n{a},{b}\n{b},x\n"),
            format!("source,target,latency,type\n{a},{b},NA,Directed\n{b},x,5,Directed\n"),
            format!("x,{a}\n{a},{b}\n"),
            format!("x\t{a}\n{a}\t{b}\n"),
            format!("{a},{b},10\n{b},x,20\n"),
            format!("{a},{b},NaN\n{b},x,20\n"),
            format!("{a} {b} 10\n{b} x 20\n"),
            format!("{a} {b} {{'latency': 10}}\n{b} x {{}}\n"),
            format!("{a} {b} {{}}\n{b} x {{}}\n"),
        ] {
            assert_eq!(size(&text), (3, 2), "{text}");
        }
    }
}

#[test]
fn exported_links_survive_the_names_of_columns() {
    let names = [
        "source", "target", "from", "to", "u", "V", "node1", "node2", "id", "name", "region", "up",
        "latency",
    ];
    for a in names {
        for b in names.into_iter().filter(|b| *b != a) {
            let nodes =
                [a, b, "x"].map(|name| FileNode { name: name.to_owned(), ..FileNode::default() });
            let links = vec![FileLink { ends: (0, 1), ..FileLink::default() }];
            let network = Network { nodes: nodes.to_vec(), links, unused: Vec::new() };

            assert_eq!(parse(&network.to_csv()), network);
        }
    }
}

#[test]
fn numbered_nodes_can_label_the_columns_of_a_matrix() {
    let rows = "0,12,80\n12,0,71\n80,71,0\n";
    let expected = parse(&format!("a,b,c\n{rows}")).links;

    for labels in ["node1,node2,node3", "node0,node1,node2", "Node A,Node B,Node C", "u,v,w"] {
        assert_eq!(parse(&format!("{labels}\n{rows}")).links, expected, "{labels}");
    }
}

#[test]
fn headers_stay_headers() {
    for text in [
        "u,v\na,b\nb,c\n",
        "u v\na b\nb c\n",
        "My network\nnode1,node2\na,b\nb,c\n",
        // pandas calls a column without a name 0.
        "u,v,0\na,b,5\nb,c,5\n",
        "source,target,0\nsource,b,5\nb,c,5\n",
        "u,v,latency\nu,b,5\nb,v,5\n",
        // A square table, but without the symmetry of a matrix.
        "u,v,w\n0,1,5\n1,0,5\n1,2,0\n",
        // Files that were joined.
        "u,v\na,b\nu,v\nb,c\n",
        "u,v\na,b\n\u{feff}u,v\nb,c\n",
        "source,target\na,b\nfrom,to\nb,c\n",
        "source,target\na,b\nu,v,delay\nb,c,5\n",
        "source,target,latency\na,b,5\nu,v,weight\nb,c,5\n",
        "source,target,weight\na,b,5\nu,v,weight\nb,c,5\n",
        "source,target,weight\na,b,5\nu,v,delay\nb,c,5\n",
        "name\na\nb\nc\nsource,target\na,b\nu,v\nb,c\n",
        "source,target\nnode,b\nb,c\nnode,region\nb,asia\nc,asia\nnode,europe\n",
    ] {
        assert_eq!(size(text), (3, 2), "{text}");
        assert_eq!(warnings(text), [""; 0], "{text}");
    }
}

#[test]
fn header_that_could_be_a_link_gets_a_warning() {
    for text in [
        "node1,node2\nnode2,node3\n",
        "node1 node2\nnode2 node3\n",
        "node1,node2,\nnode2,node3,5\n",
    ] {
        assert_eq!(size(text), (2, 1), "{text}");
        assert_eq!(
            warnings(text),
            [r#""node1" and "node2" are read as a header, but could be a link"#],
            "{text}"
        );
    }
}

#[test]
fn only_the_bandwidths_of_shadow_1_are_in_kibibytes() {
    for (name, value, upload, download) in [
        ("bandwidthup", "1024", Some(1 << 20), None),
        ("bandwidthdown", "1024", None, Some(1 << 20)),
        ("bandwidthup", "8 Mbit/s", Some(1_000_000), None),
        ("bandwidth_up", "8", Some(1_000_000), None),
    ] {
        let network = parse(&format!(
            r#"<graphml><key id="k" for="node" attr.name="{name}"/><graph edgedefault="undirected">
            <node id="a"><data key="k">{value}</data></node><node id="b"/><edge source="a" target="b"/></graph></graphml>"#
        ));
        assert_eq!(network.nodes[0].upload, upload, "{name}");
        assert_eq!(network.nodes[0].download, download, "{name}");
    }

    let from_igraph =
        parse("graph [ node [ id 0 bandwidthup 8 ] node [ id 1 ] edge [ source 0 target 1 ] ]");
    assert_eq!(from_igraph.nodes[0].upload, Some(1_000_000));
}
