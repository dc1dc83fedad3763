//! Finds the atomic instructions in x86-64 code. The supervisor, which traces a program and schedules its threads, sets
//! breakpoints at these instructions. It can then pause a thread that is acquiring or releasing a lock.
//!
//! Instructions are 1 to 15 bytes long, so the only way to find their boundaries is to decode a function from its
//! start. A breakpoint in the middle of an instruction would corrupt that instruction.

const LOCK_PREFIX: u8 = 0xf0;
const OPERAND_SIZE_PREFIX: u8 = 0x66;
const REX_WIDE: u8 = 0x08;

// x86 has several opcode tables, called *maps*. VEX and EVEX prefixes refer to them by number.
const ONE_BYTE_MAP: u8 = 0;
const MAP_0F: u8 = 1;
const MAP_0F38: u8 = 2;
const MAP_0F3A: u8 = 3;

/// The mode in a ModR/M byte that means that the operand is a register, not memory.
const REGISTER_MODE: u8 = 3;

/// Returns the offsets at which to set breakpoints in a function's code. Returns `None` if the function cannot be
/// decoded completely.
///
/// Each atomic instruction gets a breakpoint. An atomic add or swap may release a lock, so the next instruction gets a
/// breakpoint too. That breakpoint lets the supervisor pause a thread just after the release.
pub(crate) fn points_around_atomics(function: &[u8]) -> Option<Vec<usize>> {
    let mut offsets = Vec::new();
    let mut start = 0;
    while start < function.len() {
        let instruction = decode(&function[start..])?;
        let end = start + instruction.length;
        match instruction.atomic {
            Some(Atomic::CompareAndSwap) => offsets.push(start),
            Some(Atomic::AddOrSwap) => offsets.extend([start, end]),
            None => {}
        }
        start = end;
    }
    (start == function.len()).then_some(offsets)
}

struct Instruction {
    length: usize,
    /// The kind of atomic instruction, or `None` if the instruction needs no breakpoint.
    atomic: Option<Atomic>,
}

/// The kinds of atomic instruction that get breakpoints: those that return the old value of the memory location. Other
/// atomic instructions are ignored, because they mostly update reference counts.
enum Atomic {
    CompareAndSwap,
    AddOrSwap,
}

/// The encoding of the operands that follow an opcode.
enum Operands {
    /// An immediate value of this many bytes.
    Immediate(usize),
    /// A ModR/M byte, an optional SIB byte and displacement, and then an immediate value of this many bytes.
    ModRm(usize),
}

/// Decodes the instruction at the start of `code`. Only instructions that compilers emit are supported. Returns `None`
/// for any other instruction.
fn decode(code: &[u8]) -> Option<Instruction> {
    let prefix_count = code.iter().take_while(|byte| is_prefix(**byte)).count();
    let (prefixes, rest) = code.split_at(prefix_count);
    // An escape sequence or a VEX/EVEX prefix selects the map. `escape_length` is the length of
    // that sequence or prefix, in bytes.
    let (map, escape_length) = match *rest {
        [0x0f, 0x38, ..] => (MAP_0F38, 2),
        [0x0f, 0x3a, ..] => (MAP_0F3A, 2),
        [0x0f, ..] => (MAP_0F, 1),
        // Two-byte VEX, three-byte VEX, and EVEX.
        [0xc5, ..] => (MAP_0F, 2),
        [0xc4, selector, ..] => (selector & 0x1f, 3),
        [0x62, selector, ..] => (selector & 0x07, 4),
        _ => (ONE_BYTE_MAP, 0),
    };
    let (&opcode, operand_bytes) = rest.get(escape_length..)?.split_first()?;
    let operands = match map {
        ONE_BYTE_MAP => one_byte_operands(opcode, prefixes, operand_bytes)?,
        MAP_0F => two_byte_operands(opcode),
        MAP_0F38 => Operands::ModRm(0),
        MAP_0F3A => Operands::ModRm(1),
        _ => return None,
    };
    let operand_length = match operands {
        Operands::Immediate(size) => size,
        Operands::ModRm(size) => addressing_byte_count(operand_bytes)? + size,
    };
    let atomic = match (map, opcode) {
        (MAP_0F, 0xb0 | 0xb1) if prefixes.contains(&LOCK_PREFIX) => Some(Atomic::CompareAndSwap),
        (MAP_0F, 0xc0 | 0xc1) if prefixes.contains(&LOCK_PREFIX) => Some(Atomic::AddOrSwap),
        // An `xchg` with a memory operand is atomic even without the `lock` prefix.
        (ONE_BYTE_MAP, 0x86 | 0x87) if operand_bytes[0] >> 6 != REGISTER_MODE => {
            Some(Atomic::AddOrSwap)
        }
        _ => None,
    };
    Some(Instruction {
        length: prefixes.len() + escape_length + 1 + operand_length,
        atomic,
    })
}

fn is_prefix(byte: u8) -> bool {
    matches!(
        byte,
        0x26 | 0x2e | 0x36 | 0x3e | 0x40..=0x4f | 0x64..=0x67 | LOCK_PREFIX | 0xf2 | 0xf3
    )
}

/// Returns the operand encoding of a one-byte opcode, or `None` if compilers do not emit that opcode.
fn one_byte_operands(opcode: u8, prefixes: &[u8], operand_bytes: &[u8]) -> Option<Operands> {
    use Operands::{Immediate, ModRm};
    let is_64_bit = matches!(prefixes.last(), Some(rex @ 0x40..=0x4f) if rex & REX_WIDE != 0);
    let is_16_bit = prefixes.contains(&OPERAND_SIZE_PREFIX) && !is_64_bit;
    let immediate_size = if is_16_bit { 2 } else { 4 };
    // `test`, `not`, `neg`, `mul` and `div` share the opcodes 0xf6 and 0xf7, but only `test` has an immediate value.
    // Bits 3 to 5 of the ModR/M byte tell these instructions apart.
    let is_test = operand_bytes
        .first()
        .is_some_and(|mod_rm| mod_rm >> 3 & 7 < 2);
    Some(match opcode {
        0x00..=0x3f => match opcode & 7 {
            0..=3 => ModRm(0),
            4 => Immediate(1),
            5 => Immediate(immediate_size),
            _ => return None,
        },
        0x50..=0x5f | 0x90..=0x99 | 0x9b..=0x9f | 0xa4..=0xa7 | 0xaa..=0xaf => Immediate(0),
        0xc3 | 0xc9 | 0xcc | 0xf4 | 0xf5 | 0xf8..=0xfd => Immediate(0),
        0x6a | 0x70..=0x7f | 0xa8 | 0xb0..=0xb7 | 0xcd | 0xe0..=0xe3 | 0xeb => Immediate(1),
        0xb8..=0xbf if is_64_bit => Immediate(8),
        0x68 | 0xa9 | 0xb8..=0xbf => Immediate(immediate_size),
        0xe8 | 0xe9 => Immediate(4),
        0xf6 if is_test => ModRm(1),
        0xf7 if is_test => ModRm(immediate_size),
        0x63 | 0x84..=0x8f | 0xd0..=0xd3 | 0xd8..=0xdf | 0xf6 | 0xf7 | 0xfe | 0xff => ModRm(0),
        0x6b | 0x80 | 0x83 | 0xc0 | 0xc1 | 0xc6 => ModRm(1),
        0x69 | 0x81 | 0xc7 => ModRm(immediate_size),
        _ => return None,
    })
}

/// Returns the operand encoding of a two-byte opcode. `opcode` is the byte that follows `0x0f`.
fn two_byte_operands(opcode: u8) -> Operands {
    match opcode {
        0x05 | 0x0b | 0x31 | 0x77 | 0xa2 | 0xc8..=0xcf => Operands::Immediate(0),
        0x80..=0x8f => Operands::Immediate(4),
        0x70..=0x73 | 0xa4 | 0xac | 0xba | 0xc2 | 0xc4..=0xc6 => Operands::ModRm(1),
        _ => Operands::ModRm(0),
    }
}

/// Returns the number of addressing bytes at the start of `code`. They consist of the ModR/M byte, an optional SIB byte
/// and an optional displacement.
fn addressing_byte_count(code: &[u8]) -> Option<usize> {
    let mod_rm = *code.first()?;
    let mode = mod_rm >> 6;
    let has_sib = mode != REGISTER_MODE && mod_rm & 7 == 4;
    let base = if has_sib { *code.get(1)? } else { mod_rm } & 7;
    let displacement = match (mode, base) {
        (0, 5) | (2, _) => 4,
        (1, _) => 1,
        _ => 0,
    };
    Some(1 + usize::from(has_sib) + displacement)
}
