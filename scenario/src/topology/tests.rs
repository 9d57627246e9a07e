use super::*;
use crate::limits::MAX_LINKS;
use crate::values::Selection;
use proptest::prelude::*;

fn degrees(edges: &[(u32, u32)], count: u32) -> Vec<u32> {
    let mut degrees = vec![0; count as usize];
    for (a, b) in edges {
        degrees[*a as usize] += 1;
        degrees[*b as usize] += 1;
    }
    degrees
}

fn three_regions(count: u32) -> Vec<Region> {
    let third = count / 3;
    let some = |range| Selection::Some(vec![range]);
    vec![
        Region { name: "europe".to_owned(), nodes: some(0..=third) },
        Region { name: "us-east".to_owned(), nodes: some(third + 1..=2 * third) },
        Region { name: "australia".to_owned(), nodes: some(2 * third + 1..=count) },
    ]
}

fn any_topology() -> impl Strategy<Value = (Topology, u32)> {
    (0_usize..11, 1_u32..120, 1_u32..9, 0_u32..=1_000_000).prop_map(
        |(kind, count, number, share)| {
            let topology = match kind {
                0 => Topology::Line,
                1 => Topology::Ring,
                2 => Topology::Star,
                3 => Topology::Mesh { degree: None },
                4 => Topology::Mesh { degree: Some(number) },
                5 => Topology::Tree { arity: number },
                6 => Topology::Grid { width: (number > 4).then_some(number) },
                7 => Topology::Random { degree: number },
                8 => Topology::SmallWorld { degree: number, rewire: share },
                9 => Topology::ScaleFree { degree: number },
                _ => Topology::Regions {
                    regions: three_regions(count),
                    degree: number,
                    bridges: 1 + number / 3,
                    latency: Vec::new(),
                },
            };
            (topology, count)
        },
    )
}

proptest! {
    #[test]
    fn topologies_are_connected_and_reproducible((topology, count) in any_topology(), seed: u64) {
        let edges = topology.edges(count, seed);
        prop_assert_eq!(components(&edges, count), [0]);
        prop_assert!(edges.is_sorted() && edges.iter().all(|(a, b)| a < b && *b < count));
        prop_assert!(edges.windows(2).all(|pair| pair[0] != pair[1]));
        prop_assert_eq!(&edges, &topology.edges(count, seed));
        prop_assert!(edges.len() as u64 <= topology.max_links(count), "{} links", edges.len());
    }

    #[test]
    fn degrees_are_within_their_bounds(
        count in 12_u32..150,
        half in 1_u32..5,
        rewire in 0_u32..=1_000_000,
        seed: u64,
    ) {
        let of = |topology: Topology| degrees(&topology.edges(count, seed), count);
        let degree = 2 * half;
        let circle = of(Topology::Mesh { degree: Some(degree) });
        prop_assert!(circle.iter().all(|d| *d == degree), "{circle:?}");
        let odd = of(Topology::Mesh { degree: Some(degree + 1) });
        prop_assert!(odd.iter().all(|d| (degree + 1..=degree + 2).contains(d)), "{odd:?}");
        let random = of(Topology::Random { degree });
        prop_assert!(random.iter().all(|d| (2..=degree).contains(d)), "{random:?}");
        let small = of(Topology::SmallWorld { degree, rewire });
        prop_assert!(small.iter().all(|d| *d >= half), "{small:?}");
        prop_assert!(small.iter().sum::<u32>() >= count * degree);
        let free = of(Topology::ScaleFree { degree });
        prop_assert!(free.iter().all(|d| *d >= degree), "{free:?}");
        let links = degree * (degree + 1) / 2 + (count - degree - 1) * degree;
        prop_assert_eq!(free.iter().sum::<u32>() / 2, links);
        let tree = of(Topology::Tree { arity: degree });
        prop_assert!(tree.iter().all(|d| *d <= degree + 1));
        let grid = of(Topology::Grid { width: None });
        prop_assert!(grid.iter().all(|d| (1..=4).contains(d)));
    }

    #[test]
    fn another_seed_gives_other_links(seed in 0_u64..u64::MAX) {
        for topology in [
            Topology::Random { degree: 4 },
            Topology::SmallWorld { degree: 4, rewire: 500_000 },
            Topology::ScaleFree { degree: 2 },
        ] {
            prop_assert_ne!(topology.edges(60, seed), topology.edges(60, seed + 1));
        }
    }
}

#[test]
fn small_topologies_have_the_expected_links() {
    assert_eq!(Topology::Line.edges(4, 0), [(0, 1), (1, 2), (2, 3)]);
    assert_eq!(Topology::Ring.edges(4, 0), [(0, 1), (0, 3), (1, 2), (2, 3)]);
    assert_eq!(Topology::Ring.edges(2, 0), [(0, 1)]);
    assert_eq!(Topology::Star.edges(4, 0), [(0, 1), (0, 2), (0, 3)]);
    assert_eq!(Topology::Tree { arity: 2 }.edges(6, 0), [(0, 1), (0, 2), (1, 3), (1, 4), (2, 5)]);
    assert_eq!(Topology::Grid { width: None }.edges(4, 0), [(0, 1), (0, 2), (1, 3), (2, 3)]);
    assert_eq!(Topology::Mesh { degree: None }.edges(16, 0).len(), 120);
    assert_eq!(
        Topology::Edges { edges: vec![(2, 0), (0, 2), (1, 1), (0, 9)] }.edges(3, 0),
        [(0, 2)]
    );
    for count in [0, 1] {
        for topology in [
            Topology::Line,
            Topology::Ring,
            Topology::Star,
            Topology::Mesh { degree: None },
            Topology::Random { degree: 3 },
        ] {
            assert_eq!(topology.edges(count, 0), []);
        }
        assert_eq!(Topology::SmallWorld { degree: 4, rewire: 900_000 }.edges(count, 0), []);
        assert_eq!(Topology::ScaleFree { degree: 4 }.edges(count, 0), []);
    }
}

#[test]
fn small_world_is_a_circle_with_rewired_links() {
    let circle = Topology::Mesh { degree: Some(4) }.edges(50, 1);
    assert_eq!(Topology::SmallWorld { degree: 4, rewire: 0 }.edges(50, 1), circle);
    let far =
        |edges: &[(u32, u32)]| edges.iter().filter(|(a, b)| (b - a).min(50 - (b - a)) > 2).count();
    let rewired = far(&Topology::SmallWorld { degree: 4, rewire: 100_000 }.edges(50, 1));
    assert!((3..=25).contains(&rewired), "{rewired} of 100 links lead far at a chance of 10 %");
}

#[test]
fn regions_are_linked_by_at_most_the_given_bridges() {
    let topology = Topology::Regions {
        regions: three_regions(60),
        degree: 4,
        bridges: 2,
        latency: Vec::new(),
    };
    let name = |node| &topology.region(node).unwrap().name;
    let across = topology.edges(60, 3).into_iter().filter(|(a, b)| name(*a) != name(*b)).count();
    assert!((3..=6).contains(&across), "{across} bridges between three regions");
}

#[test]
fn numbers_of_links_follow_the_distribution() {
    let degrees =
        vec![DegreeShare { degree: 4, share: 900_000 }, DegreeShare { degree: 40, share: 100_000 }];
    let edges = Topology::Degrees { degrees }.edges(1_000, 7);
    let mut links = vec![0u32; 1_000];
    edges.iter().for_each(|(a, b)| [a, b].iter().for_each(|node| links[**node as usize] += 1));
    let (few, many) = (
        links.iter().filter(|links| **links <= 5).count(),
        links.iter().filter(|links| **links > 30).count(),
    );
    assert!(few.abs_diff(900) <= 5 && many.abs_diff(100) <= 5, "{few} and {many}");
    assert_eq!(components(&edges, 1_000), [0]);
}

#[test]
fn components_are_found() {
    assert_eq!(components(&[(0, 1), (2, 3)], 5), [0, 2, 4]);
    assert_eq!(components(&[(3, 4), (0, 4), (1, 2), (2, 3)], 5), [0]);
}

#[test]
fn too_many_links_are_detected() {
    let is_possible = |topology: Topology, count| topology.max_links(count) <= MAX_LINKS;
    assert!(!is_possible(Topology::Mesh { degree: None }, 20_000));
    assert!(
        is_possible(Topology::Mesh { degree: None }, 200)
            && is_possible(Topology::Random { degree: 8 }, 20_000)
    );
}

fn links(from: &str, to: &str, degree: Option<u32>) -> AdditionalLinks {
    AdditionalLinks { from: from.parse().unwrap(), to: to.parse().unwrap(), degree }
}

fn with_links(
    links: &AdditionalLinks,
    mut edges: Vec<(u32, u32)>,
    count: u32,
    seed: u64,
) -> Vec<(u32, u32)> {
    add_links(&mut edges, std::slice::from_ref(links), count, seed);
    edges
}

#[test]
fn selected_nodes_are_linked() {
    let ring = || Topology::Ring.edges(5, 0);
    assert_eq!(
        with_links(&links("n0", "n2", None), ring(), 5, 1),
        [(0, 1), (0, 2), (0, 4), (1, 2), (2, 3), (3, 4)]
    );
    assert_eq!(with_links(&links("all", "all", None), ring(), 5, 1).len(), 10);
    assert_eq!(
        with_links(&links("n1", "n1..n2", None), ring(), 5, 1),
        ring(),
        "they are linked already"
    );
}

#[test]
fn each_node_gets_new_random_links() {
    let (ring, relays) = (Topology::Ring.edges(60, 0), links("n10..n59", "n0..n9", Some(2)));
    let edges = with_links(&relays, ring.clone(), 60, 7);
    assert_eq!(edges, with_links(&relays, ring.clone(), 60, 7));
    assert_ne!(edges, with_links(&relays, ring.clone(), 60, 8));
    // n10 is linked to n9 already, and n59 to n0.
    assert_eq!(edges.len(), ring.len() + 2 * 50);
    let added = edges.iter().filter(|edge| !ring.contains(edge));
    assert!(added.clone().all(|(relay, node)| *relay < 10 && *node >= 10));
    assert!((10..60).all(|node| added.clone().filter(|edge| edge.1 == node).count() == 2));
    assert!(edges.len() as u64 <= ring.len() as u64 + relays.max_links(60));
    // There are not enough others.
    assert_eq!(with_links(&links("n0", "n1..n2", Some(9)), Vec::new(), 4, 1), [(0, 1), (0, 2)]);
}
