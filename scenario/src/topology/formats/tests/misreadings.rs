//! Files that can be read as a network, but mean another one.

use super::{Network, error, latencies, parse};

#[test]
fn column_that_seems_to_hold_latencies_is_refused_by_name() {
    for name in ["lat_ms", "latms", "Latency (RTT ms)", "latancy", "min_rtt", "time (ms)", "lat"] {
        let message = error(&format!("source,target,{name}\na,b,5\n"));
        assert!(message.starts_with(&format!("file:1:15: the column {name:?}")), "{message}");
    }
    for text in [
        "a b {'lat_ms': 5}\nb c {}",
        "source target lat_ms\na b 5",
        "graph [ edge [ source 0 target 1 lat_ms 5 ] ]",
        "<graphml><key id='k' for='edge' attr.name='lat_ms'/><graph><edge source='a' \
         target='b'><data key='k'>5</data></edge></graph></graphml>",
    ] {
        assert!(error(text).contains("the column \"lat_ms\""), "{text}");
    }
}

#[test]
fn other_unknown_columns_are_only_unused() {
    for name in ["weight", "source_lat", "lat1", "timestamp_ms", "max_jitter_ms", "relay", "hops"] {
        assert_eq!(parse(&format!("source,target,{name}\na,b,5\n")).unused, [name]);
    }
    assert_eq!(parse("source,target,latency,max_rtt\na,b,5,20").unused, ["max_rtt"]);
    assert_eq!(parse("id,delay\na,1\nb,2\nsource,target\na,b").unused, ["delay"]);
}

#[test]
fn repeated_measurements_are_refused() {
    let message = error("source,target,rtt\na,b,1142\nb,c,7\na,b,8\na,b,1150\n");
    assert!(
        message.starts_with("file:4:1: the link from a to b has another latency in line 2"),
        "{message}"
    );
    assert!(error("a b {'delay': 5}\na b {'delay': 6}").contains("another latency"));

    for harmless in ["a,b,5\na,b,5", "a,b,\na,b,5"] {
        assert_eq!(latencies(&parse(&format!("source,target,latency\n{harmless}"))), [5.0; 2]);
    }
}

#[test]
fn matrix_of_zeros_and_ones_has_no_latencies() {
    let expected = parse("source,target\na,b\nb,c\n").links;
    for text in [
        "0 1 0\n1 0 1\n0 1 0\n",
        "0.0e+00 1.0e+00 0.0e+00\n1.0e+00 0.0e+00 1.0e+00\n0.0e+00 1.0e+00 0.0e+00\n",
        ",a,b,c\na,1,1,\nb,1,2,1\nc,,1,1\n",
    ] {
        assert_eq!(parse(text).links, expected, "{text}");
    }

    for text in ["ms,a,b\na,0,1\nb,1,0\n", ",a,b\na,0,1ms\nb,1ms,0\n"] {
        assert_eq!(latencies(&parse(text)), [1.0; 2], "{text}");
    }
}

#[test]
fn rule_under_a_header_is_refused() {
    for text in [
        "| source | target |\n|---|---|\n| a | b |\n",
        "| source | target |\n| :- | -: |\n| a | b |\n",
        "| source | target | latency |\n|---|---|--:|\n| a | b | 5 |\n",
        "source  target\n------  ------\na       b\n",
        "| name | region |\n|---|---|\n| a | x |\n| b | x |\n| source | target |\n| a | b |\n",
    ] {
        let message = error(text);
        assert!(message.starts_with("file:2:1: this line is the rule"), "{text}\n{message}");
    }
    assert_eq!(parse("Links\n=====\nsource,target\na,b\n").nodes.len(), 2);
}

#[test]
fn first_line_of_counts_is_refused() {
    for text in [
        "4 3\n0 1\n1 2\n2 3\n",
        "4 3\n1 2 7\n2 3 7\n3 4 9\n",
        "3 2\na b\nb a\nb c\nc b\n",
        "%%MatrixMarket matrix coordinate pattern symmetric\n4 4 3\n2 1\n3 2\n4 3\n",
    ] {
        assert!(error(text).contains("this line looks like a count of"), "{text}");
    }
    for text in ["4 3\n3 2\n2 1\n", "1 2\n2 3\n3 4\n", "source target\n3 2\n0 1\n1 2\n"] {
        assert_eq!(parse(text).nodes.len(), 4, "{text}");
    }
}

#[test]
fn nodes_of_a_tgf_file_are_refused() {
    for nodes in ["1 Ann\n2 Bob\n3 Eve", "1 First node\n2 Second node\n3 Third node", "1\n2\n3"] {
        let message = error(&format!("{nodes}\n#\n1 2\n2 3 label\n"));
        assert!(message.contains("the nodes of a TGF file"), "{message}");
    }
    for text in ["1 1\n2 2\n3 3\n#\n1 2\n2 3\n", "1 2\n#\n2 3\n", "#\n1 2\n2 3\n#\n"] {
        assert_eq!(parse(text), parse("1 2\n2 3\n"), "{text}");
    }
}

#[test]
fn misread_file_keeps_its_nodes_for_stored_clusters() {
    let (network, remarks) = Network::parse_with_remarks("file", "9 2\n0 1\n1 2\n").unwrap();
    assert_eq!(network.nodes.len(), 4);
    assert!(remarks.misreading.is_some());
}
