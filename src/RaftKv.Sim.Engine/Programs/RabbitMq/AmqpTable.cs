using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>The arguments of a method, or the headers of a message.</summary>
internal sealed class AmqpTable() : OrderedDictionary<string, AmqpField>(StringComparer.Ordinal)
{
    public static AmqpTable Parse(byte[] bytes)
    {
        var table = new AmqpTable();
        var reader = new AmqpReader(bytes);
        while (!reader.IsAtEnd)
        {
            var name = reader.Text();
            table[name] = reader.Field();
        }

        return table;
    }

    public AmqpField? Find(string name) => TryGetValue(name, out var field) ? field : null;

    public string? TextOf(string name) => Find(name) is { Type: 'S' } field ? field.Content : null;

    public long? NumberOf(string name) => Find(name)?.Number;

    public bool IsLike(AmqpTable other) =>
        Count == other.Count && this.All(entry => entry.Value.IsLike(other.Find(entry.Key)));

    public byte[] ToBytes()
    {
        var writer = new AmqpWriter();
        foreach (var (name, field) in this)
            writer.Text(name).Field(field);
        return writer.ToArray();
    }
}

/// <summary>A value in a table. It stays encoded, so that it reaches the consumer as it was published.</summary>
/// <param name="Type">The letter of its type.</param>
/// <param name="Content">Its bytes without a length, as Latin-1.</param>
internal sealed record AmqpField(char Type, string Content)
{
    public static AmqpField True { get; } = new('t', "\u0001");

    public byte[] Bytes => Encoding.Latin1.GetBytes(Content);

    /// <summary>The value of a whole number of any size; null for other types.</summary>
    public long? Number => Type switch
    {
        'B' or 'u' or 'i' => Content.Aggregate(0L, (sum, next) => (sum << 8) | next),
        'b' or 's' or 'I' or 'l' => Content.Aggregate(Content[0] < 128 ? 0L : -1L, (sum, next) => (sum << 8) | next),
        _ => null,
    };

    public static AmqpField Of(string text) => new('S', text);

    public static AmqpField Of(long number) => new('l', Wire.Text(new AmqpWriter().LongLong(number).ToArray()));

    public static AmqpField Of(AmqpTable table) => new('F', Wire.Text(table.ToBytes()));

    public static AmqpField Of(IEnumerable<AmqpField> items) =>
        new('A', Wire.Text(items.Aggregate(new AmqpWriter(), (writer, item) => writer.Field(item)).ToArray()));

    /// <summary>Returns the items of an array; none for other types.</summary>
    public IEnumerable<AmqpField> Items()
    {
        var reader = new AmqpReader(Type == 'A' ? Bytes : []);
        while (!reader.IsAtEnd)
            yield return reader.Field();
    }

    public bool IsLike(AmqpField? other) => this == other || (Number is { } number && number == other?.Number);
}
