using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>The one way to add a hook in the middle of a method.</summary>
internal static class Instructions
{
    /// <summary>Adds code that runs before an instruction and its prefixes, on every path that leads there.</summary>
    /// <remarks>
    /// Jumps, handlers and line numbers refer to the instruction's object, so they would skip code that is inserted
    /// before it. Therefore that object becomes the first of the new code, and a copy follows. The method must have no
    /// short jumps.
    /// </remarks>
    public static void InsertOnEveryPath(this ILProcessor il, Instruction place, params IReadOnlyList<Instruction> code)
    {
        while (place.Previous?.OpCode.OpCodeType == OpCodeType.Prefix)
            place = place.Previous;
        var moved = il.Create(OpCodes.Nop);
        (moved.OpCode, moved.Operand) = (place.OpCode, place.Operand);
        (place.OpCode, place.Operand) = (code[0].OpCode, code[0].Operand);
        foreach (var instruction in code.Skip(1).Append(moved).Reverse())
            il.InsertAfter(place, instruction);
    }
}
