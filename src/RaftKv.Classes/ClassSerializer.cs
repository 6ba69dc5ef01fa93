using RaftKv.Classes.Json;

namespace RaftKv.Classes;

/// <summary>
/// Encodes the arguments, the results and the snapshots of a replicated class. By default, it writes every field as
/// JSON, also the private ones, unless the field is <see cref="NonSerializedAttribute"/>. To encode some types in
/// another way, override the methods for them, and name your class in a <see cref="SerializerAttribute"/>.
/// </summary>
/// <remarks>Equal values must give equal bytes. Several threads may use one serializer at once.</remarks>
public class ClassSerializer
{
    /// <summary>The format of the version in force; <see langword="null"/> outside a server and a client.</summary>
    internal StoredFormat? Format { get; set; }

    /// <summary>Encodes an argument, a result, or the instance of the class.</summary>
    /// <param name="value">The value.</param>
    /// <param name="type">Its declared type.</param>
    /// <exception cref="NotSupportedException">A part of the value cannot be stored; the message names it.</exception>
    public virtual byte[] Serialize(object? value, Type type) => GraphWriter.Encode(value, type, FormatOf(type));

    /// <summary>Decodes what <see cref="Serialize"/> has written, in this version of the program or before.</summary>
    /// <param name="bytes">The encoded value.</param>
    /// <param name="type">Its declared type.</param>
    /// <returns>A new value. A field that the bytes lack has its initial value.</returns>
    public virtual object? Deserialize(ReadOnlyMemory<byte> bytes, Type type) =>
        GraphReader.Decode(bytes, type, FormatOf(type));

    private StoredFormat FormatOf(Type type) => Format
        ?? (type.IsDefined(typeof(ClassVersionAttribute), inherit: true)
            ? StoredFormat.CompleteState
            : StoredFormat.Unversioned);
}
