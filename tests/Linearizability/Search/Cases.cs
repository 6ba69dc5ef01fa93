using System.Globalization;
using FsCheck;
using FsCheck.Fluent;

namespace RaftKv.Linearizability.Tests.Search;

/// <summary>The number and the seed of the random histories for each property.</summary>
internal static class Cases
{
    /// <summary>RAFTKV_CHECK_CASES, or 400.</summary>
    public static readonly int Count =
        int.TryParse(Environment.GetEnvironmentVariable("RAFTKV_CHECK_CASES"), out var count) ? count : 400;

    /// <summary>RAFTKV_TEST_SEED, which is a number or "random". Without it, the seed is fixed.</summary>
    public static readonly int Seed = Environment.GetEnvironmentVariable("RAFTKV_TEST_SEED") switch
    {
        null or "" => 0,
        "random" => Random.Shared.Next(),
        var number => unchecked((int)long.Parse(number, CultureInfo.InvariantCulture)),
    };

    /// <summary>
    /// Checks a property of small random histories. Shrinks a failing history by leaving out operations.
    /// </summary>
    public static void ForAll<TInput, TOutput>(
        Func<Random, Operation<TInput, TOutput>[]> generate, Action<Operation<TInput, TOutput>[]> property)
    {
        var random = new Random(Seed);
        var histories = Arb.From(
            Gen.Fresh(() => generate(random)),
            history => history.Select((_, left) => history.Where((_, i) => i != left).ToArray()));
        Prop.ForAll(histories, property).Label($"RAFTKV_TEST_SEED={Seed}")
            .Check(Config.QuickThrowOnFailure.WithMaxTest(Count));
    }
}
