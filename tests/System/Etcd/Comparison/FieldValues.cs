using System.Text;
using Google.Protobuf;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>Draws the values of fields: mostly ones that matter in the present state, sometimes their limits.</summary>
internal sealed class FieldValues(Random random)
{
    private static readonly ByteString _zero = ByteString.CopyFrom(0);
    private static readonly ByteString[] _keys =
        [.. new[] { "\0\0", "a", "a\0", "a/1", "ab", "b", "b\u00ff", "c", "\u00ff", "\u00ff\u00ff" }.Select(Bytes)];

    /// <summary>How often a field has a value that is refused, or is at a limit. It differs between seeds.</summary>
    private readonly double _oddness = new[] { 0.005, 0.02, 0.06 }[random.Next(3)];

    public KeySpace Keys { get; set; } = KeySpace.Empty;

    /// <summary>One byte for each character, so that a key need not be UTF-8.</summary>
    public static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.Latin1);

    public bool Chance(double probability) => random.NextDouble() < probability;

    public bool IsOdd() => Chance(_oddness);

    public int Below(int end) => random.Next(end);

    public T OneOf<T>(params IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

    /// <summary>A member of an enumeration, or a number that it does not have.</summary>
    public T Member<T>()
        where T : struct, Enum => IsOdd() && Chance(0.5)
            ? (T)(object)OneOf(-1, Enum.GetValues<T>().Length, int.MaxValue) : OneOf(Enum.GetValues<T>());

    public ByteString Key() => !IsOdd() ? OneOf(_keys)
        : OneOf(ByteString.Empty, ByteString.Empty, _zero, Bytes("\0a"), Bytes(new string('b', 5000)));

    public (ByteString Key, ByteString End) Range()
    {
        var key = Key();
        return Below(12) switch
        {
            0 => (_zero, _zero),
            1 => (key, _zero),
            2 => (key, Key()),
            3 => (_zero, key),
            4 or 5 when key.Span is [.. var start, < 255 and var last] =>
                (key, ByteString.CopyFrom([.. start, (byte)(last + 1)])),
            6 => OneOf((Bytes("a"), Bytes("c")), (Bytes("a"), Bytes("\u00ff")), (key, key)),
            _ => (key, ByteString.Empty),
        };
    }

    public ByteString Value() => Bytes(OneOf("", "0", "1", "1", "10", "2", "\0", "\u00ff\u00fe", new string('v', 200)));

    /// <summary>A number beside another one, or a limit of its type.</summary>
    public long Near(long number) => !IsOdd() ? number + OneOf(-1, 0, 0, 1)
        : OneOf(0, -1, -2, int.MaxValue, int.MaxValue + 1L, (1L << 32) + 1, long.MaxValue, long.MinValue);

    public long Revision() => Below(4) switch
    {
        0 => Near(Math.Max(Keys.Compacted, 1)),
        1 => Near(Keys.Revision),
        _ => Math.Max(Keys.Revision - Below(30), 1),
    };

    /// <summary>The id of a lease that may exist. A double cannot hold the fourth.</summary>
    public long LeaseId() => !IsOdd() ? OneOf(1, -2, 255, (1L << 53) + 1, long.MaxValue) : OneOf(0, -1, long.MinValue);

    /// <summary>The id of a lease that mostly exists.</summary>
    public long Lease() => Keys.Leases.IsEmpty || Chance(0.1) ? LeaseId() : OneOf([.. Keys.Leases.Keys]);
}
