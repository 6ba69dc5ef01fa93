using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>Describes how a server differs from the model.</summary>
internal static class Mismatch
{
    private const int LongestText = 3000;

    public static void Check(Answer expected, Answer actual)
    {
        if (!expected.Matches(actual))
            throw Of(expected, actual);
    }

    public static InvalidDataException Of(object expected, object actual) =>
        new($"expected: {Shorten(expected)}\nactual:   {Shorten(actual)}");

    public static string Shorten(object value) =>
        $"{value}" is { Length: > LongestText } text ? $"{text[..LongestText]}…" : $"{value}";
}
