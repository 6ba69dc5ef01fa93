using RaftKv.Consensus;
using RaftKv.CoreRigs;
using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>Long values that stay in their commands of the log.</summary>
public sealed class SharedValueTests
{
    private const int MaxBytes = 100_000;

    private static readonly byte[] _value = [.. Enumerable.Range(0, 16_384).Select(i => (byte)(i % 251))];

    private readonly ValueMemory _memory = new(MaxBytes, () => new LabScratchFile());
    private readonly KvStateMachine _machine;
    private readonly ClientId _client;
    private LogIndex _index;

    public SharedValueTests()
    {
        _machine = new KvStateMachine(new KvOptions { ValueMemory = _memory });
        _client = _machine.Apply(NextIndex(), KvCommands.Open(1)).Session!.Client;
        Apply(KvRequest.BeginHistory);
    }

    [Fact]
    public void The_store_and_its_history_keep_a_long_value_in_its_command_and_count_all_of_that()
    {
        var command = Apply(KvRequest.Put("key", _value));
        var before = _machine.History.End;
        Assert.True(command.AsSpan().Overlaps(Read("key").Span));

        Apply(KvRequest.Put("key", new byte[1]));

        var old = _machine.State.Past.Find("key", before).Read().Value;
        Assert.True(command.AsSpan().Overlaps(old.Span));
        Assert.Equal(_value, old.ToArray());
        Assert.Equal(command.Length, _memory.Bytes);
    }

    [Fact]
    public void A_value_does_not_hold_a_much_longer_command()
    {
        var both = new KvTransaction([], [KvRequest.Put("one", _value), KvRequest.Put("two", _value)], []);

        var command = Apply(KvRequest.Transact(both));

        Assert.False(command.AsSpan().Overlaps(Read("one").Span));
        Assert.Equal(2 * _value.Length, _memory.Bytes);
    }

    [Fact]
    public void An_append_leaves_the_command_of_the_put_unchanged()
    {
        var command = Apply(KvRequest.Put("key", _value));
        var original = command.ToArray();

        Apply(KvRequest.Append("key", new byte[] { 255 }));

        Assert.Equal(original, command);
        Assert.Equal([.. _value, 255], Read("key").ToArray());
    }

    [Fact]
    public void A_value_returns_from_the_disk_without_the_rest_of_its_command()
    {
        for (var key = 0; key < 20; key++)
            Apply(KvRequest.Put($"key{key}", _value));

        for (var key = 0; key < 20; key++)
            Assert.Equal(_value, Read($"key{key}").ToArray());
        Assert.NotEqual(0, _machine.State.Scratch!.Reads);
        Assert.InRange(_memory.Bytes, 0, MaxBytes);
    }

    [Fact]
    public void A_command_that_is_not_from_the_log_may_reuse_its_buffer()
    {
        byte[] buffer = [0, .. _value];
        _machine.Apply(NextIndex(), CommandOf(KvRequest.Put("key", buffer.AsMemory(1))));

        Array.Clear(buffer);

        Assert.Equal(_value, Read("key").ToArray());
    }

    [Fact]
    public void A_program_may_reuse_the_buffer_of_an_encoded_command()
    {
        var index = NextIndex();
        var command = KvCommandCodec.Encode(CommandOf(KvRequest.Put("key", _value)));
        _machine.Apply(index, command);

        Array.Clear(command);

        Assert.Equal(_value, Read("key").ToArray());
    }

    private ReadOnlyMemory<byte> Read(string key) => _machine.Read(key)!.Value;

    private KvCommand CommandOf(KvRequest request) =>
        KvCommands.Of(request, _client.Value, number: (ulong)_index.Value, first: (ulong)_index.Value);

    private byte[] Apply(KvRequest request)
    {
        var index = NextIndex();
        var command = KvCommandCodec.Encode(CommandOf(request));
        Assert.True(((IAppliesInSlices<KvResult>)_machine).TryApply(index, command, out var result));
        Assert.Equal(KvStatus.Ok, result.Status);
        return command;
    }

    private LogIndex NextIndex() => _index = _index.Next;
}
