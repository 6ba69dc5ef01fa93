using RaftKv.Fuzz;
using RaftKv.Fuzz.Targets;
using Xunit;

namespace RaftKv.SystemTests.Fuzz;

public sealed class FuzzTests
{
    private const int Seed = 1;

    public static TheoryData<string> Targets => [.. AllTargets.Names];

    [Theory]
    [MemberData(nameof(Targets))]
    public void A_decoder_accepts_or_refuses_any_bytes(string name)
    {
        var target = AllTargets.Find(name);
        var fuzzer = new Fuzzer(target, Seed);
        var finding = fuzzer.Run();
        Assert.True(finding is null, finding?.Describe(Seed));
        // Without correct checksums, the decoder would refuse every damaged input at once.
        Assert.InRange(fuzzer.Accepted, target.Samples.Count + 1, int.MaxValue);
    }

    /// <summary>
    /// The first input announces 65,535 members in 15 bytes. The second repeats a field 10,000 times, so that protobuf
    /// copies 2,000 changes each time.
    /// </summary>
    [Fact]
    public void A_few_bytes_cannot_ask_for_much_memory_or_time()
    {
        Assert.Null(Judge.Examine(
            AllTargets.Find("configuration"), Convert.FromHexString("0200000000FFFF0000000000000000"), out _));
        byte[] changes = [.. Enumerable.Repeat<byte[]>([0x0A, 0x04, 0x08, 0x01, 0x10, 0x02], 2_000).SelectMany(x => x)];
        byte[] membership = [0x12, 0xE0, 0x5D, .. changes];
        byte[] repetitions = [.. Enumerable.Repeat<byte[]>([0x12, 0x00], 10_000).SelectMany(x => x)];
        Assert.Null(Judge.Examine(AllTargets.Find("administration"), [.. membership, .. repetitions], out _));
    }

    [Fact]
    public void The_fuzzer_finds_a_bug_and_minimizes_the_input()
    {
        var first = new Fuzzer(new Buggy(), Seed).Run();
        var second = new Fuzzer(new Buggy(), Seed).Run();
        Assert.NotNull(first);
        Assert.Equal(first.Input, second!.Input);
        Assert.Equal((2, 9), (first.Input.Length, first.Input[0]));
        Assert.Contains("IndexOutOfRangeException", first.Problem, StringComparison.Ordinal);
    }

    /// <summary>A decoder with a bug: it trusts a length that the input contains.</summary>
    private sealed class Buggy() : Target("buggy")
    {
        public override IReadOnlyList<byte[]> Samples { get; } = [[9, 1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 0, 0, 0, 0, 0, 0]];

        public override Decoded Decode(byte[] input) =>
            input.Length < 2 ? new("short") : input[0] != 9 ? new("no magic") : new(null, () => _ = input[input[1]]);
    }
}
