//! Goal: a seed is only a way in. Members are known by one address of their own.

use std::time::Duration;

use crate::faults::{alarms, assert_all_up};
use crate::identity::assert_all_are_members;
use crate::sealed::ring;
use crate::world::{World, addr, config, second};

const SECOND: Duration = Duration::from_secs(1);
const ALL: [u8; 5] = [1, 2, 3, 4, 5];

fn assert_calm(world: &World, case: &str) {
    assert_all_up(world, &ALL);
    for index in ALL {
        let moves = world.host(index).count("address-changed");
        assert_eq!((moves, alarms(world, index).len()), (0, 0), "{index} in {case}");
    }
}

/// Method: the second addresses are in another network, or in the same one. Hosts start at once,
/// so that handshakes cross, or in turn.
#[test]
fn two_addresses_of_one_host_are_no_move() {
    for case in 0..16 {
        let [is_sealed, is_same_network, is_in_turn, all_are_seeds] =
            [1, 2, 4, 8].map(|bit| case & bit != 0);
        let mut world = World::new();
        world.keys = is_sealed.then(|| ring(&[1]));
        world.floating.extend(ALL.map(|index| (addr(100 + index), addr(index))));
        let other = |index| if is_same_network { addr(100 + index) } else { second(addr(index)) };
        for index in ALL {
            let hosts = ALL.into_iter().filter(|it| *it != index && (all_are_seeds || *it == 1));
            let mut seeds: Vec<_> = hosts.flat_map(|it| [addr(it), other(it)]).collect();
            if index % 2 == 0 {
                seeds.reverse();
            }
            world.start(index, config(index, 1), &seeds);
            world.run(SECOND * u32::from(is_in_turn));
        }
        world.run(20 * SECOND);
        assert_calm(&world, &format!("case {case}"));
    }
}

#[test]
fn a_floating_seed_moves_unnoticed() {
    for keys in [None, Some(ring(&[1]))] {
        let mut world = World::new();
        world.keys = keys;
        world.floating.insert(addr(100), addr(1));
        for index in ALL {
            world.start(index, config(index, 1), &[addr(100)]);
        }
        for holder in ALL.into_iter().cycle().take(11) {
            world.floating.insert(addr(100), addr(holder));
            world.run(6 * SECOND);
            assert_calm(&world, "a move");
            assert_all_are_members(&world, &ALL);
        }
    }
}

/// Method: like NAT, host 2 accepts datagrams only from the address that it has asked.
#[test]
fn a_secondary_address_serves_if_no_other_does() {
    let mut world = World::new();
    world.floating.insert(addr(100), addr(1));
    world.partition(&[1], &[2], true);
    world.start(1, config(1, 1), &[]);
    world.start(2, config(2, 1), &[addr(100)]);
    for length in [2, 30] {
        world.run(length * SECOND);
        assert_all_up(&world, &[1, 2]);
    }
    assert_eq!(alarms(&world, 2).len(), 0);
}
