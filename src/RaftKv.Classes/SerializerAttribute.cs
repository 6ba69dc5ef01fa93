namespace RaftKv.Classes;

/// <summary>Gives a replicated class another serializer. Its servers, its clients and its test all use it.</summary>
/// <param name="type">A class that derives from <see cref="ClassSerializer"/> and has a public constructor.</param>
[AttributeUsage(AttributeTargets.Class)]
public sealed class SerializerAttribute(Type type) : Attribute
{
    /// <summary>The type of the serializer.</summary>
    public Type Type { get; } = type;
}
