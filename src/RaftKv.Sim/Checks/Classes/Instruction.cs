using System.Reflection;
using System.Reflection.Emit;

namespace RaftKv.Sim.Checks;

/// <summary>An instruction of a compiled method.</summary>
/// <param name="Offset">Its position.</param>
/// <param name="Code">Its operation.</param>
/// <param name="Operand">
/// A member, a constant, the number of a variable, or the positions to which it may jump. Short forms have it, too.
/// </param>
internal readonly record struct Instruction(int Offset, OpCode Code, object? Operand)
{
    private static readonly Dictionary<short, OpCode> _opCodes = typeof(OpCodes).GetFields()
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    public bool Is(string beginning) => Code.Name!.StartsWith(beginning, StringComparison.Ordinal);

    public static List<Instruction> AllOf(MethodBase method)
    {
        List<Instruction> all = [];
        var code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (var at = 0; at < code.Length;)
        {
            var opCode = _opCodes[code[at] == 0xFE ? (short)(0xFE00 | code[at + 1]) : code[at]];
            var start = at + opCode.Size;
            var end = start + opCode.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(code, start)),
                _ => 4,
            };
            all.Add(new Instruction(at, opCode, OperandOf(opCode, code[start..end], end, method)));
            at = end;
        }

        return all;
    }

    private static object? OperandOf(OpCode opCode, byte[] bytes, int next, MethodBase at) => opCode.OperandType switch
    {
        OperandType.InlineMethod or OperandType.InlineField => at.Module.ResolveMember(
            BitConverter.ToInt32(bytes), at.DeclaringType?.GetGenericArguments(),
            at.IsGenericMethod ? at.GetGenericArguments() : null),
        OperandType.InlineString => at.Module.ResolveString(BitConverter.ToInt32(bytes)),
        OperandType.ShortInlineI => (int)(sbyte)bytes[0],
        OperandType.InlineI => BitConverter.ToInt32(bytes),
        OperandType.InlineI8 => BitConverter.ToInt64(bytes),
        OperandType.ShortInlineR => BitConverter.ToSingle(bytes),
        OperandType.InlineR => BitConverter.ToDouble(bytes),
        OperandType.ShortInlineVar => (int)bytes[0],
        OperandType.InlineVar => (int)BitConverter.ToUInt16(bytes),
        OperandType.ShortInlineBrTarget => new[] { next + (sbyte)bytes[0] },
        OperandType.InlineBrTarget => new[] { next + BitConverter.ToInt32(bytes) },
        OperandType.InlineSwitch => bytes.Chunk(4).Skip(1).Select(jump => next + BitConverter.ToInt32(jump)).ToArray(),
        // Such as ldloc.2, ldc.i4.7 and ldc.i4.m1.
        _ when opCode == OpCodes.Ldc_I4_M1 => -1,
        _ when opCode.Name is [.., '.', >= '0' and <= '8' and var digit] => digit - '0',
        _ => null,
    };
}
