//! Finds the atomic instructions in aarch64 code. The supervisor sets breakpoints around them, so that it can pause a
//! thread at a lock operation.

/// Matches a kind of instruction. The fields are a bit mask and the expected value of the masked bits.
struct Pattern(u32, u32);

const ADD_OR_SWAP: Pattern = Pattern(0x3f20_7c00, 0x3820_0000);
const COMPARE_AND_SWAP: Pattern = Pattern(0x3fa0_7c00, 0x08a0_7c00);
const LOAD_EXCLUSIVE: Pattern = Pattern(0x3fff_7c00, 0x085f_7c00);
const STORE_EXCLUSIVE: Pattern = Pattern(0x3fe0_7c00, 0x0800_7c00);
const STORE_RELEASE: Pattern = Pattern(0x3fff_fc00, 0x089f_fc00);
const LOAD_LITERAL: Pattern = Pattern(0x3b00_0000, 0x1800_0000);

impl Pattern {
    fn matches(&self, instruction: u32) -> bool {
        instruction & self.0 == self.1
    }
}

/// Returns the offset of each atomic instruction in a function. If the instruction can release a lock, the offset of
/// the next instruction is included too. Returns `None` if the function's length is not a multiple of the instruction
/// size.
pub fn points_around_atomics(function: &[u8]) -> Option<Vec<usize>> {
    let mut offsets = Vec::new();
    // Stop before the constants that Go keeps at the end of a function, because a breakpoint would corrupt them.
    let mut end = function.len();
    let mut offset = 0;
    while offset < end {
        let instruction = u32::from_le_bytes(*function[offset..].first_chunk()?);
        let is_kind = |pattern: Pattern| pattern.matches(instruction);
        if is_kind(ADD_OR_SWAP) || is_kind(STORE_RELEASE) {
            offsets.extend([offset, offset + 4]);
        } else if is_kind(COMPARE_AND_SWAP) || is_kind(LOAD_EXCLUSIVE) {
            offsets.push(offset);
        } else if is_kind(STORE_EXCLUSIVE) {
            // Put the breakpoint after the next instruction, which is the branch that retries a failed store.
            offsets.push(offset + 8);
        } else if is_kind(LOAD_LITERAL) {
            // This instruction loads a constant, so the code ends at or before that constant. A negative distance is
            // read as a large positive one, which leaves `end` unchanged.
            let distance = 4 * (instruction >> 5 & 0x7_ffff) as usize;
            end = end.min(offset + distance);
        }
        offset += 4;
    }
    offsets.retain(|offset| *offset < end);
    Some(offsets)
}
