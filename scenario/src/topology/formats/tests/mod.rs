mod headers;
mod misreadings;

use super::*;
use proptest::prelude::*;

fn parse(text: &str) -> Network {
    Network::parse("file", text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn error(text: &str) -> String {
    Network::parse("file", text).expect_err(text).to_string()
}

fn ms(ms: f64) -> Option<Duration> {
    Some(Duration::from_secs_f64(ms / 1e3))
}

/// The latencies from a to b and back, in milliseconds.
fn latencies(network: &Network) -> [f64; 2] {
    [(0, 1), (1, 0)].map(|(from, to)| {
        network.conditions(from, to).unwrap().latency.unwrap().as_secs_f64() * 1e3
    })
}

const EXPECTED: &str = "\
name,region,hash_power,upload_mbit_s,download_mbit_s
Zürich,europe,30,20,100
b,us-east,70,8,8

source,target,latency_ms,jitter_ms,loss_percent,bandwidth_mbit_s
Zürich,b,12.5,2,0.5,10
b,Zürich,20,2,0.5,10
";

#[test]
fn all_formats_give_the_same_network() {
    let expected = parse(EXPECTED);
    let zurich = FileNode {
        name: "Zürich".to_owned(),
        region: Some("europe".to_owned()),
        hash_power: Some(30.0),
        upload: Some(2_500_000),
        download: Some(12_500_000),
        place: None,
    };
    assert_eq!(expected.nodes[0], zurich);
    let there = Conditions {
        latency: ms(12.5),
        jitter: ms(2.0),
        loss: Some(5_000),
        bandwidth: Some(1_250_000),
    };
    assert_eq!(
        expected.links,
        [FileLink { ends: (0, 1), there, back: Conditions { latency: ms(20.0), ..there } }]
    );
    assert_eq!(expected.to_csv(), EXPECTED);
    let graphml = r#"<?xml version='1.0' encoding='utf-8'?>
<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
  <key id="d7" for="edge" attr.name="latency" attr.type="long" />
  <key id="d6" for="edge" attr.name="latency" attr.type="double" />
  <key id="d5" for="edge" attr.name="rate" attr.type="string"><default>1 GB/s</default></key>
  <key id="d4" for="edge" attr.name="bandwidth" attr.type="string"><desc>of the link</desc><default>10 Mbit</default></key>
  <key id="d3" for="all" attr.name="jitter"><default>2</default></key>
  <key id="d2" for="edge" attr.name="packet_loss" attr.type="double"><default>0.005</default></key>
  <key id="d1" for="node" attr.name="bandwidth_up" attr.type="string" />
  <key id="d0" for="node" attr.name="bandwidth_down" attr.type="string" />
  <key id="region" for="node" /><key id="stake" for="node" />
  <graph edgedefault="directed">
    <edge source="Z&#252;rich" target="b"><data key="d6">12.5</data></edge>
    <edge source="b" target="Zürich"><data key="d7">20</data></edge>
    <node id="Zürich"><data key="region">eu<![CDATA[ro]]>pe</data><data key="stake">30</data><data key="d1">20 Mbps</data>
      <data key="d0">100 Mbit/s</data></node>
    <node id="b"><data key="d0">1 MB/s</data><data key="d1">1000 kB/s</data><data key="region">us&#45;east</data><data key="stake">70.0</data></node>
  </graph>
</graphml>"#;
    assert_eq!(parse(graphml), Network { unused: vec!["rate".to_owned()], ..expected.clone() });
    let gml = r#"Creator "someone" Version 1
# a comment
graph [
  directed 1
  node [ id 7 label "Z&#252;rich" region "europe" hash_power 30 host_bandwidth_up "20 Mbit" host_bandwidth_down "100 Mbit"
    graphics [ x 1 y [ z 2 ] ] ]
  node [ id 3 label "b" region "us-east" hash_power 7e1 bandwidth "1 MB/s" ]
  edge [ source 7 target 7 latency "1 ms" ]
  edge [ source 7 target 3 latency "12.5 ms" jitter "2 ms" packet_loss 0.005 bandwidth "10 Mbit" ]
  edge [ source 3 target 7 latency "20 ms" jitter "2 ms" packet_loss 0.005 bandwidth "10 Mbit" ]
]"#;
    assert_eq!(parse(gml), expected);
    assert_eq!(parse(&expected.to_graphml()), expected);
}

#[test]
fn links_without_a_second_direction_are_the_same_in_both() {
    for text in [
        "source,target,latency_ms\na,b,20",
        "from;to;delay\nb;a;20 ms\na;b;20",
        "Source,Target,Type,Id,Label,Weight,Latency\na,b,Undirected,0,,1.0,20",
        "id,region\na,x\nb,y\nsource,target,latency\na,b,20",
        "source,target,latency\na,b,20\n\nid,region\na,x\nb,y",
        "graph [ node [ id 1 ] node [ id 2 ] edge [ source 2 target 1 latency 20 ] ]",
        "<graphml><key id='l' for='edge' attr.name='rtt'/><graph edgedefault='undirected'><node \
         id='a'/><node id='b'/><edge source='a' target='b'><data \
         key='l'>40</data></edge></graph></graphml>",
    ] {
        assert_eq!(latencies(&parse(text)), [20.0, 20.0], "{text}");
    }
    assert_eq!(latencies(&parse("source,target,latency\na,b,20\nb,a,30")), [20.0, 30.0]);
}

#[test]
fn units_are_in_the_name_or_the_value_or_neither() {
    for (name, value) in [
        ("latency_ms", "1500"),
        ("Latency (ms)", "1500.0"),
        ("latencyMs", "1.5e3"),
        ("latencyms", "1 500"),
        ("Latency in s", "1.5"),
        ("latency_s", "1500 ms"),
        ("avg_rtt_ms", "3000"),
        ("rtt_avg", "3000"),
        ("Delay [µs]", "1500000"),
        ("delay", "1.5s"),
        ("delays", "1500"),
        ("ping", "3 s"),
    ] {
        let network = parse(&format!("source,target,{name}\na,b,{value}"));
        assert_eq!(latencies(&network), [1500.0, 1500.0], "{name}, {value}");
    }
    for (name, value) in [
        ("bandwidth", "100"),
        ("bandwidth", "100 Mbit"),
        ("bandwidth", "12.5 MB/s"),
        ("bandwidth_mbps", "100"),
        ("Bandwidth (MB/s)", "12.5"),
        ("bandwidth_mbit_s", "100"),
        ("BANDWIDTH MBIT S", "100"),
        ("BANDWIDTH_MBPS", "100"),
        ("bandwidth_bytes_per_second", "12500000"),
        ("bandwidthKibit", "97656.25"),
        ("capacity", "0.1Gbps"),
    ] {
        let network = parse(&format!("source,target,{name}\na,b,{value}"));
        assert_eq!(network.links[0].there.bandwidth, Some(12_500_000), "{name}, {value}");
    }
    for (name, value) in
        [("loss", "0.02"), ("packet_loss", "2%"), ("Loss (%)", "2"), ("loss_percent", "2.0")]
    {
        let network = parse(&format!("source,target,{name}\na,b,{value}"));
        assert_eq!(network.links[0].there.loss, Some(20_000), "{name}, {value}");
    }
}

fn remarks(text: &str) -> Vec<String> {
    let (_, remarks) =
        Network::parse_with_remarks("file", text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    remarks.columns().chain(remarks.warnings.iter().map(|(what, _)| what.clone())).collect()
}

#[test]
fn names_keep_their_units_without_underscores_in_all_formats() {
    let files = |name: &str, value: &str| {
        [
            format!("source,target,{name}\na,b,{value}"),
            format!("1 2 {{'{name}': {value}}}\n2 3"),
            format!(
                "graph [ node [ id 0 ] node [ id 1 ] edge [ source 0 target 1 {name} {value} ] ]"
            ),
            format!(
                "<graphml><key id='k' for='edge' attr.name='{name}'/><graph><node id='a'/><node \
                 id='b'/><edge source='a' target='b'><data \
                 key='k'>{value}</data></edge></graph></graphml>"
            ),
        ]
    };
    for (name, value) in [
        ("latency_s", "1.5"),
        ("delay_s", "0.0115"),
        ("rtt_s", "0.2"),
        ("jitter_s", "0.002"),
        ("latency_in_s", "2"),
        ("rtt_avg_s", "2"),
        ("latency_mean_us", "900"),
        ("loss_in_percent", "2"),
        ("bandwidth_MB_s", "10"),
        ("bandwidth_kb_s", "900"),
        ("capacity_KiB_s", "900"),
        ("bandwidth_bytes_per_second", "90000"),
        ("bandwidth_mbit_per_sec", "10"),
    ] {
        let expected = parse(&files(name, value)[0]).links[0].there;
        assert_ne!(expected, Conditions::default(), "{name}");
        for text in files(&name.replace('_', ""), value) {
            assert_eq!(parse(&text).links[0].there, expected, "{text}");
        }
    }
    assert_eq!(
        remarks("source,target,delays\na,b,0.02"),
        ["`delays` is the latency of links, in s: 20 ms"]
    );
    assert_eq!(
        remarks("source,target,delays\na,b,2")[1],
        "the latency is read in ms, although its name ends with s"
    );
    assert_eq!(latencies(&parse("source,target,latencys\na,b,20")), [20.0; 2]);
}

#[test]
fn unit_can_be_in_another_column() {
    for attributes in [
        r#"LinkSpeed "10" LinkSpeedUnits "G" LinkSpeedRaw 10000000000.0"#,
        r#"LinkSpeed "10" LinkSpeedUnits "G""#,
        r#"bandwidth_unit "GB/s" bandwidth 1.25"#,
        r#"capacity "10G""#,
    ] {
        let network = parse(&format!(
            "graph [ node [ id 0 ] node [ id 1 ] edge [ source 0 target 1 {attributes} ] ]"
        ));
        assert_eq!(
            (network.links[0].there.bandwidth, network.unused.len()),
            (Some(1_250_000_000), 0),
            "{attributes}"
        );
    }
    assert_eq!(latencies(&parse("source,target,latency,latency_unit\na,b,0.25,s")), [250.0; 2]);
}

#[test]
fn each_column_is_described_with_its_unit_and_range() {
    let text = "id,stake\na,1\nb,2\nc,3\nsource,target,rtt,Loss \
                (%),capacity\na,b,22,1,400G\nb,c,236,1,155";
    let expected = [
        "`stake` is the hash power of nodes, relative to each other: 1 to 3",
        "`rtt` is the round trip of links, and half of it their latency, in ms (assumed): 22 ms \
         to 236 ms",
        "`Loss (%)` is the loss of links, in percent: 1%",
        "`capacity` is the bandwidth of links, in the units of its values or in Mbit/s (assumed): \
         155 Mbit/s to 400 Gbit/s",
        "1 bandwidth is above 100 Gbit/s",
    ];
    assert_eq!(remarks(text), expected);
}

#[test]
fn best_of_parallel_links_counts() {
    let text = "graph [ edge [ source a target b latency 9 bandwidth 100 ] \
                edge [ source a target b latency 5 bandwidth 10 ] \
                edge [ source a target b latency 5 bandwidth 20 ] \
                edge [ source b target c latency 1 bandwidth 1 ] ]";
    let best = Conditions { latency: ms(5.0), bandwidth: Some(2_500_000), ..Conditions::default() };
    assert_eq!(parse(text).links[0], FileLink { ends: (0, 1), there: best, back: best });
    assert_eq!(remarks(text)[2..], ["1 pair of nodes has parallel links, such as a and b"]);
}

#[test]
fn numbers_missing_values_and_labels_are_read_as_programs_write_them() {
    let link = |attributes: &str| {
        parse(&format!(
            "graph [ node [ id 0 ] node [ id 1 ] edge [ source 0 target 1 {attributes} ] ]"
        ))
        .links[0]
            .there
    };
    for number in
        ["1.E-05", "1e-05", "+1.0e-5", ".00001", "NP.FLOAT64(1E-05)", "\"np.float64(0.00001)\""]
    {
        assert_eq!(link(&format!("loss {number}")).loss, Some(10), "{number}");
    }
    for missing in ["NAN", "NaN", "\"\"", "\"<NA>\"", "\"#N/A\"", "None", "NP.FLOAT64(NAN)"] {
        assert_eq!(
            link(&format!("latency {missing} bandwidth +INF")),
            Conditions::default(),
            "{missing}"
        );
    }
    let nodes = parse(
        "graph [ node [ id 0 label \"New&#10;York\" region NAN ] node [ id 1 label \"NA\" region \
         \"NA\" ] ]",
    )
    .nodes;
    let names: Vec<_> = nodes.iter().map(|node| (&*node.name, node.region.as_deref())).collect();
    assert_eq!(names, [("New York", None), ("NA", Some("NA"))]);
}

#[test]
fn mixed_line_endings_lose_no_link() {
    let decoded = super::decode(b"a b\nb c\rc d\r", None).unwrap();
    assert_eq!(parse(&decoded.text), parse("a b\nb c\nc d\n"));
}

#[test]
fn edge_lists_need_no_header() {
    for text in
        ["0 1\n1 2", "# SNAP\n0\t1\n1\t2\n", "0,1\r\n1,2\r\n", "0 1 {}\n1 2 {}", "0 1 2.5\n1 2 1.0"]
    {
        assert_eq!(parse(text), parse("source,target\n0,1\n1,2"), "{text}");
    }
    assert_eq!(
        remarks("a b 2.5\nb c 1"),
        ["the file has columns without a name, which are not used"]
    );
    for text in [
        "a b {'weight': 1, 'latency_ms': 12.5}\nb c {}",
        "a b {'latency': np.float64(12.5)}\nb c",
        "from to delay\na b 12.5",
    ] {
        assert_eq!(latencies(&parse(text)), [12.5; 2], "{text}");
    }
}

#[test]
fn commas_belong_to_names_only_if_spaces_separate_the_cells() {
    for text in [
        "Salem,+OR7 Dover,+DE3 30\nDover,+DE3 Troy,+NY1 9",
        "Salem,OR Dover,DE\nDover,DE Troy",
        "R 1,R 2\nR 2,R 3",
    ] {
        assert_eq!(parse(text).links.len(), 2, "{text}");
        assert_eq!(
            parse(text).links.iter().map(|link| link.ends).collect::<Vec<_>>(),
            [(0, 1), (1, 2)],
            "{text}"
        );
    }
}

#[test]
fn header_of_a_joined_table_is_no_link() {
    for text in [
        "source,target,latency\r\na,b,10\r\n\u{feff}name,region\r\na,europe\r\nb,europe\r\n",
        ",source,target,latency\n0,a,b,10\n,name,hash_power\n0,a,60\n1,b,40\n",
        "source,target\na,b\nregion,name\neurope,a\neurope,b\n",
        "source,target\na,b\nname\na\nb\n",
        "source,target\na,b\n\u{feff}source,target\nb,a\n",
        "vertex ID,name\n0,a\n1,b\nedge ID,source,target\n0,0,1\n",
        "source,target\nnode,hub\n",
    ] {
        assert_eq!(parse(text).nodes.len(), 2, "{text}");
    }
}

#[test]
fn lowest_latency_is_not_one_in_minutes() {
    assert!(
        error(
            "source,target,latency_min
a,b,1"
        )
        .contains("its name isn't recognized")
    );
}

#[test]
fn tables_are_read_as_spreadsheets_save_them() {
    for text in [
        "source;target;latency_ms\r\na;b;12,5\r\n;;\r\n\r\n",
        "\"source\",\"target\",\"latency_ms\"\n\"a\",\"b\",\"12,5\"\n",
        "source\ttarget\tlatency_ms\na\tb\t12,5",
        "sep=;\nsource;target;latency_ms\na;b;12,5",
        "Latencies of 2026,,\n,,\n source , target , latency_ms \n a , b , 12.5 ",
        "# measured\n,source,target,latency_ms\n# \
         twice\n0,a,b,12.5\n,source,target,latency_ms\n1,b,a,1.25E+01",
    ] {
        assert_eq!(latencies(&parse(text)), [12.5, 12.5], "{text}");
    }
    // 1,234 is a decimal where commas are decimal marks.
    assert_eq!(latencies(&parse("source;target;latency_ms\na;b;1,234")), [1.234, 1.234]);
    assert_eq!(latencies(&parse("source,target,latency_ms\na,b,\"1,234.5\"")), [1234.5, 1234.5]);
    assert_eq!(latencies(&parse("source;target;latency_ms\na;b;1.234,5")), [1234.5, 1234.5]);
}

#[test]
fn nodes_are_in_the_order_of_their_numbers_or_of_the_file() {
    let names = |text| parse(text).nodes.into_iter().map(|node| node.name).collect::<Vec<_>>();
    assert_eq!(names("source,target\nn10,n2\nn2,n0"), ["n0", "n2", "n10"]);
    assert_eq!(names("id\nn1\nn3\nn0\nsource,target\nn1,n3"), ["n0", "n1", "n3"]);
    assert_eq!(names("source,target\n10,2\nx,0"), ["10", "2", "x", "0"]);
    assert_eq!(names("source,target\nc,a\nid,region\nb,x\na,x\nc,x"), ["b", "a", "c"]);
}

#[test]
fn errors_name_place_cause_and_fix() {
    let xml = |body: &str| format!("<graphml>\n<graph>{body}</graph></graphml>");
    let deep = "<x>".repeat(100);
    let nodes: String = (0..20_001).map(|node| format!("node [ id {node} ]\n")).collect();
    for (text, expected) in [
        ("", "file:1:1: the file is empty"),
        (
            "1,2,3\n",
            "file:1:1: no line names the source and target columns: add a header such as \
             source,target,latency_ms, or check its spelling. A matrix must be square, with the \
             same labels on its rows and columns",
        ),
        (
            "id,region\na,x",
            "file:1:1: the file has nodes but no links: append a table with the columns source \
             and target",
        ),
        (
            "source,target,delay\n\n# x\n\"a\",b,fast",
            "file:4:7: \"fast\" is not a number: write a time such as 20 or 20ms",
        ),
        (
            "source,target,delay\na,b,-1",
            "file:2:5: \"-1\" is negative: write a time such as 20 or 20ms",
        ),
        (
            "source,target,delay\na,b,inf",
            "file:2:5: \"inf\" is not a number: write a time such as 20 or 20ms",
        ),
        (
            "source,target,delay\na,b,1e999",
            "file:2:5: \"1e999\" is not a number: write a time such as 20 or 20ms",
        ),
        (
            "source,target,loss\na,b,2",
            "file:2:5: \"2\" is a share without a unit, and these are below 1: write a share such \
             as 2% or 0.02",
        ),
        ("source,target,loss\na,b,200%", "file:2:5: more than 100% is lost"),
        (
            "source,target,bandwidth\na,b,100000000",
            "file:2:5: a bandwidth of 100000000 Mbit/s is impossible: wanted are 1 kbit/s to 100 \
             Gbit/s. Without a unit, it is in Mbit/s",
        ),
        (
            "source,target,latency\na,b,0.25\nb,c,0.1",
            "file:2:5: no latency has a unit, and all are below 1: rename `latency` to \
             `latency_s` if they are in seconds, or to `latency_ms`",
        ),
        (
            "source,target,latency\na,b,\"1,234\"",
            "file:2:5: \"1,234\" can mean 1234 or 1.2340: write one of these",
        ),
        (
            "source,target,latency\na,b,12,5",
            "file:2:8: this line has more cells than the header, which has 3: write numbers with \
             a point, or in quotation marks",
        ),
        (
            "source,target\na,\"b\nb,c",
            "file:2:1: a cell in this line does not end: is a quotation mark missing?",
        ),
        ("source,target\na", "file:2:1: the target of a link is missing"),
        (
            "one,other\na,b\nb,c",
            "file:1:1: no line names the source and target columns: add a header such as \
             source,target,latency_ms, or check its spelling. A matrix must be square, with the \
             same labels on its rows and columns",
        ),
        (
            "id,region\nana,x\nana,y\nsource,target\nana,ana",
            "file:3:1: the node \"ana\" is listed twice: remove one of them",
        ),
        (
            "id,region\nana,x\nbob,y\nsource,target\nana,bobb",
            "file:5:5: a link leads to the node \"bobb\", which does not exist: did you mean \
             \"bob\"?",
        ),
        (
            "id,name\n1,ana\n2,bob\nsource,target\n1,bob",
            "file:5:3: a link leads to the node \"bob\", which does not exist: that is the name \
             of \"2\", and links need its id",
        ),
        (&xml("<node/>"), "file:2:8: a node has neither an id nor a name"),
        (
            &xml("<node id='a'><graph>"),
            "file:2:21: a node contains a graph: save the network without groups",
        ),
        (&xml("&x;"), "file:2:8: unknown entity &x;"),
        (&xml(&deep), "file:2:194: too many elements within each other"),
        (
            "<graphml><graph><node id='a'/>",
            "file:1:31: the file is not complete: the last element does not end",
        ),
        ("<gexf/>", "file:1:1: the file begins with <gexf>: export the network as GraphML"),
        (
            "<!DOCTYPE g [<!ENTITY a \"aaaa\"><!ENTITY b \"&a;&a;\">]><graphml/>",
            "file:1:1: the file defines entities, which are not allowed: save it without them",
        ),
        (
            "graph [ node [ id 1 ]",
            "file:1:22: the file ends within a list: a ] is missing, or the file is not complete",
        ),
        (
            "graph [ node [ id \"1 ] ]",
            "file:1:19: this text does not end: is a quotation mark missing?",
        ),
        (
            &format!("graph [ x [ {}", "y [ ".repeat(100)),
            "file:1:267: too many lists within each other",
        ),
        (&format!("graph [\n{nodes}]"), "file:20002:1: the network has more than 20000 nodes"),
    ] {
        assert_eq!(error(text), expected, "{}", &text[..text.len().min(200)]);
    }
}

#[test]
fn files_are_read_in_the_encodings_of_spreadsheets() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("network.csv");
    let text = "source;target;latency_ms\r\nZürich;Kraków–1;12,5\r\n";
    let utf16 = |mark: &[u8], unit: fn(u16) -> [u8; 2]| {
        [mark, &text.encode_utf16().flat_map(unit).collect::<Vec<_>>()].concat()
    };
    for bytes in [
        text.as_bytes().to_vec(),
        [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        utf16(b"\xff\xfe", u16::to_le_bytes),
        utf16(b"\xfe\xff", u16::to_be_bytes),
        text.replace('\n', "").into_bytes(),
    ] {
        std::fs::write(&path, bytes).unwrap();
        let (network, _) = Network::read(&path).unwrap();
        assert_eq!(
            (&*network.nodes[0].name, &*network.nodes[1].name, latencies(&network)),
            ("Zürich", "Kraków–1", [12.5; 2])
        );
    }
}

#[test]
fn file_that_is_not_unicode_text_gets_the_remedy_for_its_format() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("network");
    let for_editors = "line 2 is not valid UTF-8: save the file with the encoding UTF-8";
    let for_spreadsheets = format!("{for_editors}. In a spreadsheet, save it as CSV UTF-8");
    for (bytes, advice) in [
        (&b"\x1f\x8b\x08\0"[..], "the file is compressed: unpack it first"),
        (b"PK\x03\x04\x14\0", "save its table as CSV UTF-8"),
        (
            b"a\0,\0b\0",
            "mark: save it with the encoding UTF-8. In a spreadsheet, save it as CSV UTF-8",
        ),
        (b"source,target\nZ\xfcrich,Bern\n", &for_spreadsheets),
        (b"<graphml>\n<node id='Z\xfcrich'/>", for_editors),
        (b"graph [\nnode [ label \"Z\xfcrich\" ]", for_editors),
    ] {
        std::fs::write(&path, bytes).unwrap();
        let error = Network::read(&path).unwrap_err().to_string();
        assert!(error.ends_with(advice), "{error}");
    }
    assert!(
        Network::read(directory.path())
            .unwrap_err()
            .to_string()
            .contains("cannot read the network")
    );
}

#[test]
fn names_stay_text_in_spreadsheets() {
    let names = ["=1+1", "@sum", "-x", "'=a", "'b", "#c", "d,\"e\"", "<&>"];
    let nodes = names.map(|name| FileNode { name: name.to_owned(), ..FileNode::default() });
    let links = vec![
        FileLink { ends: (0, 1), ..FileLink::default() },
        FileLink { ends: (5, 7), ..FileLink::default() },
    ];
    let network = Network { nodes: nodes.to_vec(), links, unused: Vec::new() };
    let csv = network.to_csv();
    assert!(csv.lines().all(|line| !line.starts_with(['=', '@', '-'])), "{csv}");
    assert!(csv.contains("'=1+1,'@sum,"), "{csv}");
    assert_eq!(parse(&csv), network);
    assert_eq!(parse(&network.to_graphml()), network);
}

fn conditions() -> impl Strategy<Value = Conditions> {
    let time = || proptest::option::of((0u64..5_000_000_000).prop_map(Duration::from_nanos));
    (
        time(),
        time(),
        proptest::option::of(0u32..=1_000_000),
        proptest::option::of(125u64..=12_500_000_000),
    )
        .prop_map(|(latency, jitter, loss, bandwidth)| Conditions {
            latency,
            jitter,
            loss,
            bandwidth,
        })
}

proptest! {
    #[test]
    fn written_networks_are_read_again(
        names in proptest::collection::btree_set("[^\\pC\\pZ]{1,8}", 4),
        links in proptest::collection::btree_map(
            (0u32..3, 0u32..3),
            (conditions(), conditions()),
            0..6,
        ),
        power in proptest::option::of(0.0..1e12),
        rates in proptest::option::of((32_000u64..1_000_000_000, 32_000u64..1_000_000_000)),
    ) {
        let node = |name| FileNode {
            name,
            hash_power: power,
            upload: rates.map(|rates| rates.0),
            download: rates.map(|rates| rates.1),
            region: None,
            place: None,
        };
        let links = links.into_iter().filter(|((a, b), _)| a < b);
        let network = Network {
            nodes: names.into_iter().map(node).collect(),
            links: links.map(|(ends, (there, back))| FileLink { ends, there, back }).collect(),
            unused: Vec::new(),
        };
        prop_assert_eq!(&Network::parse("csv", &network.to_csv()).unwrap(), &network);
        prop_assert_eq!(&Network::parse("graphml", &network.to_graphml()).unwrap(), &network);
    }

    #[test]
    fn any_text_is_a_network_or_an_error(
        text in "(source,target,latency\n|<graphml>|<graph>|<node id='a'/>|\
                 graph \\[|node \\[|id 1|\\]|a,b,1|\"|\n|,|\\PC){0,12}",
    ) {
        let _ = Network::parse("file", &text);
    }
}

#[test]
fn square_matrix_is_a_network_with_any_labels() {
    let expected = parse("source,target,latency\na,b,12\na,c,80\nb,c,71\n").links;
    for (text, first) in [
        ("0 12 80\n12 0 71\n80 71 0\n", "n0"),
        ("# ms\r\n2\t12\t80\r\n12\t3\t71\r\n80\t71\t2\r\n", "n0"),
        (",12,80\n12,,71\n80,71,\n", "n0"),
        ("0.0e+00 1.2e+01 8.0e+01\n0 0 7.1e+01\n0 0 0\n", "n0"),
        (",0,1,2\n0,0,12,80\n1,12,0,71\n2,80,71,0\n", "0"),
        ("#N/A,12.0,80\n12,#N/A,71\n80,71,#N/A\n", "n0"),
        ("about 0,12,80\n12,0,71\n80,71,0\n", "n0"),
        ("0,1,2\n0,12,80\n12,0,71\n80,71,0\n", "0"),
        ("a,b,c\n0,12,80\n12,0,71\n80,71,0\n", "a"),
        ("0,12,80,\n12,0,71,\n,,,\n80,71,0,\n", "n0"),
        ("sep=;\n;A;B;C;\na;0;12;80;\nb;12;0;71;\nc;80;71;0;\n", "a"),
        ("a 0 12 80\nb 12 0 71\nc 80 71 0\n", "a"),
        ("  a b c\na - 12 80\nb 12 - 71\nc 80 71 -\n", "a"),
        ("us,a,b,c\na,,12000,80000\nb,,,71000\nc,,,\n", "a"),
        ("name;c;b;a\na;80;12,0;1\nb;71;1;12\nc;1;71;80\n", "a"),
        ("rtt_s,\"Rome, IT\",b,c\n\"Rome, IT\",,0.024,0.16\nb,,,0.142\nc,,,\n", "Rome, IT"),
    ] {
        let network = parse(text);
        assert_eq!((&network.links, &*network.nodes[0].name), (&expected, first), "{text}");
    }
}

#[test]
fn matrix_can_be_asymmetric_and_lack_links() {
    let network = parse("0 12 -1\n20 0 71\ninf 71 0\n");
    assert_eq!((latencies(&network), network.links.len()), ([12.0, 20.0], 2));
    assert!(error("0 12 80\n12 0 x\n80 71 0\n").contains("not a number"));
    assert!(error(",a,b\na,0,slow\nb,5,0\n").contains("file:2:1: \"slow\" is not a number"));
}

#[test]
fn square_edge_list_is_not_a_matrix() {
    for (text, links) in [
        ("0 1\n1 0\n", 1),
        ("0 1\n1 2\n2 0\n", 3),
        ("0 1 5\n1 2 7.5\n", 2),
        ("0 1 5\n1 2 7\n2 3 9\n", 3),
        ("0 1 2\n1 2 3\n2 3 4\n", 3),
        ("a b 5\nb c 7\nc a 9\n", 3),
        ("source,target,weight\n0,1,5\n2,0,7\n2,3,0\n", 3),
    ] {
        let network = parse(text);
        assert!(network.links.len() == links && network.links[0].there.latency.is_none(), "{text}");
    }
}

#[test]
fn edge_list_can_begin_with_an_id() {
    for delimiter in [" ", ",", "\t"] {
        let text = "id source target latency\n1 a b 5\n2 b c 7\n".replace(' ', delimiter);
        assert_eq!(parse(&text), parse("source,target,latency\na,b,5\nb,c,7\n"), "{text}");
    }
}

#[test]
fn column_of_units_applies_to_the_column_that_it_is_named_after() {
    let gml = |values| {
        format!(
            "graph [ edge [ source 0 target 1 LinkSpeed \"1\" LinkSpeedUnits \"G\" {values} ] ]"
        )
    };
    assert_eq!(parse(&gml("bandwidth 8")).links[0].there.bandwidth, Some(1_000_000));
    assert!(error(&gml("bandwidth 1000000000")).contains("Without a unit, it is in Mbit/s"));
}

#[test]
fn mistake_in_a_matrix_is_named() {
    let labeled = ",berlin,paris,tokyo\nberlin,0,23,242\nparis,23,0,236\ntokyo,242,236,0\n";
    let with_column = ",a,b,c,Total\na,0,1,2,3\nb,1,0,4,5\nc,2,4,0,6\n";
    let bare = "0 12 80\n12 0 71\n80 71 0\n";
    for (text, expected) in [
        (
            labeled.replace("\nparis", "\nparsi"),
            "file:3:1: the matrix has a row \"parsi\" and a column \"paris\"",
        ),
        (
            format!("name{}", labeled.replace(",tokyo", ",tokio")),
            "a row \"tokyo\" and a column \"tokio\"",
        ),
        (
            "ms,0,1,2\n0,0,12,80\n1,12,0,71\n3,80,71,0\n".to_owned(),
            "a row \"3\" and a column \"2\"",
        ),
        (format!("Latencies in ms\n{labeled}"), "file:1:1: \"Latencies in ms\" is a title"),
        (format!("Latencies,,,\nMay,,,\n{labeled}"), "file:1:1: \"Latencies\" is a title"),
        (format!("My latencies\n{bare}"), "\"My latencies\" is a title"),
        (
            format!("{labeled}Total,265,259,478\n"),
            "file:5:1: the row \"Total\" of the matrix is a total",
        ),
        (format!("{labeled}rome,1,2,3\n"), "the row \"rome\" of the matrix has no column"),
        (with_column.to_owned(), "file:1:1: the column \"Total\" of the matrix is a total"),
        (
            format!("{with_column}Total,3,5,6,\n"),
            "file:5:1: the last row and column of the matrix (\"Total\") are totals",
        ),
        (
            format!("{with_column}Total,3,5,6,14\n").replace("Total", "Summe"),
            "(\"Summe\") are totals",
        ),
        (
            format!("{bare}92 83 151\n"),
            "file:4:1: the matrix has 3 columns, so the row that starts with \"92\"",
        ),
        ("0 12 80 92\n10 0 71 81\n80 71 0 151\n".to_owned(), "the column that starts with \"92\""),
        (
            labeled.replace(",236\n", "\n"),
            "file:3:1: the row \"paris\" needs one value for each of the 3 columns, but has 2",
        ),
        (labeled.replace("paris", "berlin"), "file:3:1: the matrix has two rows \"berlin\""),
        (
            "0,x,80,5\n12,0,71,5\n80,71,0,y\n5,5,5,0\n".to_owned(),
            "\"x\" in the matrix is not a number",
        ),
        (
            "source,target,latency\na,b,5\nTotal,,5\n".to_owned(),
            "file:3:1: the row \"Total\" is a total",
        ),
        ("{\"nodes\": []}".to_owned(), "seems to be JSON"),
    ] {
        let error = error(&text);
        assert!(error.contains(expected), "{text}\n{error}");
    }
    // The last node is as far away as the sum of the other latencies.
    assert_eq!(parse("0 1 1 2\n1 0 1 2\n1 1 0 2\n2 2 2 0\n").nodes.len(), 4);
    assert_eq!(parse("0 1 0\n1 0 0\n1 2 0\n2 1 0\n").links.len(), 2);
}

#[test]
fn thousands_separator_is_never_taken_for_a_decimal_mark_silently() {
    for text in [
        "source\ttarget\tbandwidth\tlatency\na\tb\t50,050\t1.5",
        "source;target;bandwidth;latency\na;b;50,050;1.5",
        "source;target;bandwidth_kbit_s\na;b;50,050\nb;c;1,200,000",
        "source target bandwidth\na b 50,050\nb c 10",
        "a b {'bandwidth': 50,050}\nb c {}",
        "0 50,050 80\n50,050 0 71\n80 71 0",
    ] {
        assert!(error(text).contains("\"50,050\" can mean 50050 or 50.0500"), "{text}");
    }
    for (delimiter, number) in [(";", "50,050"), (";", "50.050"), ("\t", "50,050"), ("|", "50,050")]
    {
        let remarks =
            remarks(&format!("source;target;bandwidth\na;b;{number}").replace(';', delimiter));
        assert_eq!(
            remarks[1],
            format!("{number:?} is read as a number with three decimals, not as 50050")
        );
    }
    assert_eq!(remarks("source;target;bandwidth\na;b;50,050\nb;c;1,5").len(), 1);
    assert_eq!(latencies(&parse("source target latency\na b 12,5")), [12.5; 2]);
}
