using System.IO.Hashing;
using System.Text;

namespace RaftKv.Mutation;

/// <summary>One small change to the code.</summary>
/// <param name="Id">The number that switches it on.</param>
/// <param name="Place">File and line.</param>
/// <param name="Before">The original code.</param>
/// <param name="After">The changed code.</param>
internal sealed record Mutant(int Id, string Place, string Before, string After)
{
    /// <summary>What the sweep has shown, if the mutant has survived it.</summary>
    public string? Remark { get; init; }

    /// <summary>Draws a random sample that a seed decides.</summary>
    /// <remarks>
    /// The draw depends on the file and the change, not on the line. So the sample of a seed stays almost the same when
    /// the code changes.
    /// </remarks>
    public static Mutant[] Draw(IEnumerable<Mutant> mutants, int count, long seed) =>
    [
        .. mutants.GroupBy(mutant => $"{mutant.Place.Split(':')[0]}\t{mutant.Before}\t{mutant.After}")
            .SelectMany(alike => alike.Select((mutant, number) => (Mutant: mutant, Name: $"{alike.Key}\t{number}")))
            .OrderBy(each => XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(each.Name), seed))
            .Take(count).Select(each => each.Mutant),
    ];
}
