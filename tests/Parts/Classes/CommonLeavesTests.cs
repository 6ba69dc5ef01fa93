using System.Buffers;
using System.Text;
using System.Text.Json;
using RaftKv.Classes.Json;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>Older releases use the serializer for these values, and replicas compare their bytes.</summary>
public sealed class CommonLeavesTests
{
    [Theory]
    [InlineData(typeof(long), "-9223372036854775808")]
    [InlineData(typeof(decimal), "100.2500")]
    [InlineData(typeof(decimal), "-0.0")]
    [InlineData(typeof(decimal), "79228162514264337593543950335")]
    [InlineData(typeof(bool), "false")]
    [InlineData(typeof(Guid), "\"0f8fad5b-d9cb-469f-a165-70867728950e\"")]
    [InlineData(typeof(DateTimeOffset), "\"0001-01-01T00:00:00+00:00\"")]
    [InlineData(typeof(DateTimeOffset), "\"2026-03-01T10:20:30.12-05:30\"")]
    public void A_value_is_read_and_written_as_by_the_serializer(Type type, string text)
    {
        var expected = JsonSerializer.Deserialize(text, type, LeafShape.Options);
        var written = new ArrayBufferWriter<byte>();

        var read = Read(text, type);
        using (var json = new Utf8JsonWriter(written, new() { Encoder = LeafShape.Options.Encoder }))
            Assert.True(CommonLeaves.TryWrite(json, read!));

        Assert.Equal(expected, read);
        Assert.Equal(JsonSerializer.SerializeToUtf8Bytes(expected, type, LeafShape.Options), written.WrittenSpan);
    }

    [Theory]
    [InlineData(typeof(long), "1.5")]
    [InlineData(typeof(long), "\"1\"")]
    [InlineData(typeof(decimal), "1e99")]
    [InlineData(typeof(bool), "1")]
    [InlineData(typeof(Guid), "\"0f8fad5b\"")]
    [InlineData(typeof(DateTimeOffset), "\"tomorrow\"")]
    public void A_wrong_value_is_left_to_the_serializer(Type type, string text) => Assert.Null(Read(text, type));

    private static object? Read(string text, Type type)
    {
        var json = new Utf8JsonReader(Encoding.UTF8.GetBytes(text));
        json.Read();
        return CommonLeaves.TryRead(ref json, type);
    }
}
