using System.Globalization;
using System.Reflection;

namespace RaftKv.Sim.Checks;

/// <summary>Finds the numbers and the words with which code may compare its arguments.</summary>
internal static class CodeConstants
{
    /// <returns>Decimals and strings.</returns>
    public static IEnumerable<object> In(List<Instruction> code)
    {
        List<object?> found = [];
        foreach (var (position, instruction) in code.Index())
        {
            if (instruction.Is("ldc.") || instruction.Is("ldstr"))
            {
                found.Add(instruction.Operand);
            }
            else if (instruction.Operand is ConstructorInfo constructor && constructor.DeclaringType == typeof(decimal)
                && constructor.GetParameters().Length == 5 && position >= 5
                && code[(position - 5)..position].TrueForAll(part => part.Is("ldc.i4"))
                && found[^5..] is [int low, int middle, int high, int sign, int scale])
            {
                found.RemoveRange(found.Count - 5, 5);
                found.Add(new decimal(low, middle, high, sign != 0, (byte)scale));
            }
        }

        return found.Select(Of).OfType<object>();
    }

    /// <returns>A decimal or a string; null for a sentence, and for any other value.</returns>
    public static object? Of(object? value) => value switch
    {
        string text => text.Contains(' ', StringComparison.Ordinal) ? null : text,
        int or long or decimal or float or double => decimal.TryParse(
            Convert.ToString(value, CultureInfo.InvariantCulture), NumberStyles.Float, CultureInfo.InvariantCulture,
            out var number)
                ? number
                : null,
        _ => null,
    };
}
